-- HAProxy loads this file if a shard has a standby. After a start or reload, both processes of a shard count as ready
-- until their first health checks. This action delays a request meanwhile, so that it does not go to the standby.
-- (In HAProxy 2.6.12, `tcp-request inspect-delay` cannot delay a request that has arrived completely.)
core.register_action("await_checks", { "http-req" }, function(txn, backend)
    for _ = 1, 250 do
        if txn.f:nbsrv(backend) < 2 then
            return
        end
        core.msleep(10)
    end
end, 1)
