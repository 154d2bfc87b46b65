//! Lets Python poll a future or a stream, and wait for it.

use std::sync::{Arc, Condvar, Mutex, Weak};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt};
use ha::Error;
use pyo3::prelude::*;
use pyo3::types::PyTuple;

use crate::flag::Flag;
use crate::home::{Home, lock};
use crate::value::{Raised, Reply, Result};

type Item = Result<Box<dyn Reply>, Error>;

/// A call that is under way, or a stream of results. It runs only while Python polls it.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Operation(Home<Mutex<State>>);

struct State {
    /// `None` once it has ended or was cancelled.
    items: Option<BoxStream<'static, Item>>,
    /// Wakes the latest caller of `poll` when another thread cancels.
    waker: Option<Waker>,
}

impl Operation {
    /// An operation with one result.
    pub(crate) fn of<T: Reply>(future: impl Future<Output = Result<T, Error>> + Send + 'static) -> Self {
        Self::of_stream(stream::once(future))
    }

    /// An operation with a result for each item of `items`.
    pub(crate) fn of_stream<T: Reply>(items: impl Stream<Item = Result<T, Error>> + Send + 'static) -> Self {
        let items = items.map(|item| item.map(|value| -> Box<dyn Reply> { Box::new(value) }));
        Self(Home::new(Mutex::new(State { items: Some(items.boxed()), waker: None })))
    }

    fn poll_with<'py>(&self, py: Python<'py>, waker: Waker) -> PyResult<Option<Bound<'py, PyTuple>>> {
        // The lock is free again before any Python code runs.
        let polled = lock(self.0.get()?).poll(waker);
        match polled {
            Poll::Pending => Ok(None),
            Poll::Ready(None) => Ok(Some(PyTuple::empty(py))),
            Poll::Ready(Some(item)) => {
                PyTuple::new(py, [item.map_err(Raised::from)?.to_python(py)?]).map(Some)
            }
        }
    }
}

#[pymethods]
impl Operation {
    /// Returns the next result in a tuple, or an empty tuple at the end. Returns `None` if there is
    /// no result yet, and rings `bell` with `ticket` once another poll is worthwhile.
    fn poll<'py>(&self, py: Python<'py>, bell: &Bell, ticket: u64) -> PyResult<Option<Bound<'py, PyTuple>>> {
        let waker = Waker::from(Arc::new(Cord { bell: Arc::downgrade(bell.0.get()?), ticket }));
        self.poll_with(py, waker)
    }

    /// Like `poll`, but without a result it blocks the thread until another poll is worthwhile, for at
    /// most `seconds`. A signal does not end that wait.
    ///
    /// It does not poll again itself, so that a signal's exception comes first and loses no result.
    ///
    /// Gain: with a bell for each call, `put` takes 1.15 times as long on Redis.
    fn wait<'py>(&self, py: Python<'py>, seconds: f64) -> PyResult<Option<Bound<'py, PyTuple>>> {
        let sleeper = Arc::<Sleeper>::default();
        let polled = self.poll_with(py, Waker::from(Arc::clone(&sleeper)))?;
        if polled.is_none() {
            py.detach(|| sleeper.sleep(Duration::try_from_secs_f64(seconds).unwrap_or_default()));
        }
        Ok(polled)
    }

    /// Drops the future or the stream. It does nothing in a fork.
    fn cancel(&self) {
        let Ok(state) = self.0.get() else { return };
        let State { items, waker } = std::mem::replace(&mut *lock(state), State { items: None, waker: None });
        drop(items);
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

impl State {
    fn poll(&mut self, waker: Waker) -> Poll<Option<Item>> {
        let Some(items) = &mut self.items else { return Poll::Ready(None) };
        let polled = items.poll_next_unpin(&mut Context::from_waker(&waker));
        if matches!(polled, Poll::Ready(None)) {
            self.items = None;
        }
        self.waker = polled.is_pending().then_some(waker);
        polled
    }
}

/// A file descriptor that is readable while an operation wants to be polled.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Bell(Home<Arc<Rings>>);

struct Rings {
    flag: Flag,
    tickets: Mutex<Vec<u64>>,
}

#[pymethods]
impl Bell {
    #[new]
    fn new() -> std::io::Result<Self> {
        Ok(Self(Home::new(Arc::new(Rings { flag: Flag::new()?, tickets: Mutex::default() }))))
    }

    fn fileno(&self) -> Result<i32> {
        Ok(self.0.get()?.flag.descriptor())
    }

    /// Returns the tickets that have rung, and silences the bell.
    fn take(&self) -> Result<Vec<u64>> {
        let rings = self.0.get()?;
        // Silenced first, so that a ticket which comes in between rings again.
        rings.flag.clear();
        Ok(std::mem::take(&mut *lock(&rings.tickets)))
    }
}

/// The waker of one poll. It is weak, so that a waker which lingers keeps no descriptor open.
struct Cord {
    bell: Weak<Rings>,
    ticket: u64,
}

impl Wake for Cord {
    fn wake(self: Arc<Self>) {
        let Some(rings) = self.bell.upgrade() else { return };
        lock(&rings.tickets).push(self.ticket);
        rings.flag.set();
    }
}

/// The waker of a thread that blocks. On macOS, a fork could not park its thread instead.
#[derive(Default)]
struct Sleeper {
    is_woken: Mutex<bool>,
    changed: Condvar,
}

impl Sleeper {
    fn sleep(&self, timeout: Duration) {
        drop(self.changed.wait_timeout_while(lock(&self.is_woken), timeout, |is_woken| !*is_woken));
    }
}

impl Wake for Sleeper {
    fn wake(self: Arc<Self>) {
        *lock(&self.is_woken) = true;
        self.changed.notify_one();
    }
}
