use std::sync::mpsc;

use super::*;

const SHORT: Duration = Duration::from_millis(10);
const LONG: Duration = Duration::from_secs(60);

type Reply = mpsc::Sender<io::Result<Vec<SocketAddr>>>;

/// Where the look-ups of each name wait for their test.
static QUESTIONS: Mutex<BTreeMap<String, mpsc::Sender<Reply>>> = Mutex::new(BTreeMap::new());

/// A resolver whose look-ups the test answers.
struct Rig {
    host: &'static str,
    resolver: Resolver,
    questions: mpsc::Receiver<Reply>,
}

impl Rig {
    fn new(host: &'static str) -> Self {
        let (sender, questions) = mpsc::channel();
        lock(&QUESTIONS).insert(host.to_owned(), sender);
        let ask_system = |host: &str| {
            let (reply, answer) = mpsc::channel();
            drop(lock(&QUESTIONS)[host].send(reply));
            answer.recv().unwrap_or_else(|_| Err(io::Error::other("Temporary failure in name resolution")))
        };
        Self { host, resolver: Resolver { ask_system, ..Resolver::default() }, questions }
    }

    /// A rig whose name has had the address that ends in 1.
    async fn known(host: &'static str) -> Self {
        let rig = Self::new(host);
        rig.resolve().await.unwrap_err();
        rig.answer(rig.question(), Ok(1));
        rig
    }

    async fn resolve(&self) -> io::Result<Vec<SocketAddr>> {
        self.resolver.resolve(self.host, 80, SHORT).await
    }

    async fn since(&self, mark: LookUpMark) -> io::Result<Vec<SocketAddr>> {
        self.resolver.resolve_since(mark, self.host, 80, SHORT).await
    }

    fn question(&self) -> Reply {
        self.questions.recv_timeout(LONG).unwrap()
    }

    fn running(&self) -> usize {
        lock(&self.resolver.state).names[self.host].running
    }

    /// Returns when the resolver has stored the answer.
    fn answer(&self, question: Reply, answer: Result<u8, &str>) {
        let running = self.running();
        question.send(answer.map(|last| vec![address(last, 0)]).map_err(io::Error::other)).unwrap();
        drop(question);
        while self.running() == running {
            std::thread::yield_now();
        }
    }
}

fn address(last: u8, port: u16) -> SocketAddr {
    SocketAddr::from(([192, 0, 2, last], port))
}

#[tokio::test]
async fn attempts_share_a_slow_look_up_and_a_later_one_gets_its_answer() {
    let rig = Rig::new("slow");
    for _ in 0..3 {
        let error = rig.resolve().await.unwrap_err().to_string();
        assert!(error.starts_with("cannot look up the name slow: no name server has answered"), "{error}");
    }
    assert_eq!(rig.running(), 1);
    rig.answer(rig.question(), Ok(1));
    assert_eq!(rig.resolve().await.unwrap(), [address(1, 80)]);
}

#[tokio::test]
async fn the_last_address_outlasts_any_failure_but_not_a_move() {
    let rig = Rig::known("changing").await;
    rig.resolve().await.unwrap();
    for (answer, last) in [(Err("Temporary failure"), 1), (Ok(2), 2), (Err("Name or service not known"), 2)] {
        rig.answer(rig.question(), answer);
        assert_eq!(rig.resolve().await.unwrap(), [address(last, 80)], "after {answer:?}");
    }
}

#[tokio::test]
async fn a_late_answer_proves_nothing_about_the_time_after_its_question() {
    let rig = Rig::known("proof").await;
    let earlier = rig.resolver.mark();
    rig.since(earlier).await.unwrap_err();
    let first = rig.question();
    let later = rig.resolver.mark();
    rig.since(later).await.unwrap_err();
    let second = rig.question();
    rig.answer(first, Ok(1));
    assert_eq!(rig.since(earlier).await.unwrap(), [address(1, 80)]);
    rig.since(later).await.unwrap_err();
    rig.answer(second, Ok(2));
    assert_eq!(rig.since(later).await.unwrap(), [address(2, 80)]);
}

#[tokio::test]
async fn an_answer_does_not_replace_that_of_a_younger_question() {
    let rig = Rig::new("overtaken");
    rig.since(rig.resolver.mark()).await.unwrap_err();
    let older = rig.question();
    rig.since(rig.resolver.mark()).await.unwrap_err();
    rig.answer(rig.question(), Ok(2));
    rig.answer(older, Ok(1));
    assert_eq!(rig.resolve().await.unwrap(), [address(2, 80)]);
}

#[tokio::test]
async fn look_ups_that_hang_take_few_threads_and_stop_no_connection() {
    let rig = Rig::known("hanging").await;
    for _ in 0..2 * RUNNING_MAX {
        rig.since(rig.resolver.mark()).await.unwrap_err();
    }
    assert_eq!(rig.running(), RUNNING_MAX);
    assert_eq!(rig.resolve().await.unwrap(), [address(1, 80)]);
}

#[tokio::test]
async fn an_address_needs_no_look_up() {
    let resolver = Resolver { ask_system: |host| panic!("{host} is looked up"), ..Resolver::default() };
    for host in ["127.0.0.1", "::1", "[::1]"] {
        assert!(resolver.resolve(host, 80, SHORT).await.unwrap()[0].ip().is_loopback());
    }
}
