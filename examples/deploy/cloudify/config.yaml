# What `manager_rest.configure_manager` writes into the database. The hosts appear as one manager.
manager:
  hostname: cloudify
  private_ip: 192.0.2.100
  file_server_type: local
rabbitmq:
  username: cloudify
  password: PASSWORD
  cluster_members:
    broker:
      networks:
        default: 192.0.2.10
