# What `manager_rest.configure_manager` writes into the database. Each manager has its own `hostname` and
# `private_ip`. The other two addresses are the virtual one.
manager:
  hostname: host-1
  private_ip: 192.0.2.1
  networks:
    default: 192.0.2.100
  file_server_url: https://192.0.2.100:443/resources
  file_server_type: local
rabbitmq:
  username: cloudify
  password: PASSWORD
  cluster_members:
    broker:
      networks:
        default: 192.0.2.10
