namespace Fabric.Kernel;

/// <summary>Traffic while the agent or ovs-vswitchd is down, and after ports were deleted.</summary>
[Collection(nameof(KernelLab))]
public sealed class RecoveryTests(KernelLab lab)
{
    private EndToEndNode Node => lab.First;

    private Pod Client => lab.ClientOn(Node);

    [SkippableFact]
    public Task Neighbor_discovery_and_forwarding_work_while_the_agent_is_down() => lab.RunAsync(async () =>
    {
        var service = await lab.ServiceOfAsync(lab.ServerOn(lab.Second));
        await ExpectTrafficAsync(Client, service);

        Node.Agent!.Kill();
        foreach (var network in (LabNamespace[])[Client.Namespace, lab.ServerOn(Node).Namespace, Node.Namespace])
            network.Ip("neighbour", "flush", "all");
        // Else cached datapath flows could hide that something needs the agent.
        Node.Ovs.Appctl("revalidator/purge");
        await ExpectTrafficAsync(Client, service);

        await Node.StartAsync();
        using var added = await lab.AddPodAsync(Node, "added");
        await ExpectTrafficAsync(added, service);
    });

    [SkippableTheory]
    [InlineData("fabric-gw")]
    [InlineData("fabric-tunnel")]
    public Task A_deleted_port_of_the_agent_is_recreated(string port) => lab.RunAsync(async () =>
    {
        var service = await lab.ServiceOfAsync(lab.ServerOn(lab.Second));
        await ExpectTrafficAsync(Client, service);

        Node.Ovs.Vsctl("del-port", EndToEndNode.BridgeName, port);

        try
        {
            await LabWait.UntilAsync(() => Task.FromResult(Node.BridgePorts().Contains(port)), $"{port} is back", Expect.Deadline);
            await ExpectTrafficAsync(Client, service);
        }
        catch (Exception)
        {
            // The lab starts it for the next test, and a starting agent creates its ports.
            Node.Agent!.Kill();
            throw;
        }
    });

    [SkippableTheory]
    [InlineData("exit")]
    [InlineData("SIGKILL")]
    public Task Established_connections_keep_their_traffic_while_ovs_vswitchd_restarts(string end) => lab.RunAsync(async () =>
    {
        var connections = new List<(Connection Connection, bool IsTunneled)>();
        try
        {
            foreach (var server in lab.Nodes.Select(lab.ServerOn))
            {
                var service = await lab.ServiceOfAsync(server);
                foreach (var v6 in (bool[])[false, true])
                {
                    await Expect.AnswerAsync(KernelLab.ServerName(server.Node), Client.Namespace, service.ClusterIp(v6), Service.Port, Protocol.Udp);
                    foreach (var via in (string?[])[null, service.ClusterIp(v6)])
                        connections.Add((await Connection.OpenAsync(Protocol.Udp, Client.Namespace, server.Namespace, server.Ip(v6), via),
                            server.Node != Node));
                }
            }
            // The first packets of a connection have other conntrack states, and so other datapath flows, than the later ones.
            // An exiting ovs-vswitchd may delete a flow that it has not revalidated since the flow's first hit (docs/reference/datapaths.md).
            for (var round = 0; round < 4; round++)
            {
                foreach (var (connection, _) in connections)
                    await Expect.EchoAsync(connection, 100);
                Node.Ovs.Appctl("revalidator/wait");
            }
            var tunnelDevice = TunnelDeviceIndex();

            var stop = Task.Run(() => StopSwitchAsync(end));
            var whileDown = await Task.WhenAll(connections.Select(c => LossesAsync(c.Connection, stop)));
            await stop;
            var start = Task.Run(StartSwitchAsync);
            var whileStarting = await Task.WhenAll(connections.Select(c => LossesAsync(c.Connection, start)));
            await start;

            Assert.True(whileDown.All(lost => lost.Count == 0), $"while it is down:\n{string.Join('\n', whileDown.SelectMany(lost => lost))}");
            // A starting ovs-vswitchd deletes and recreates the kernel's tunnel device, which no agent can prevent.
            var allowedInTunnel = TunnelDeviceIndex() == tunnelDevice ? 0 : 1;
            foreach (var (connection, lost) in connections.Zip(whileStarting))
                Assert.True(lost.Count <= (connection.IsTunneled ? allowedInTunnel : 0), $"while it starts:\n{string.Join('\n', lost)}");
        }
        finally
        {
            connections.ForEach(c => c.Connection.Dispose());
        }
        await ExpectTrafficAsync(Client, await lab.ServiceOfAsync(lab.ServerOn(lab.Second)));
    });

    /// <summary>Exchanges datagrams until the task has ended, and once more.</summary>
    private static async Task<List<string>> LossesAsync(Connection connection, Task until)
    {
        var losses = new List<string>();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (var (number, isLast) = (1, false); !isLast; number++)
        {
            isLast = until.IsCompleted;
            if (await connection.EchoAsync(100) is { } fault)
                losses.Add($"{connection}, datagram {number}: {fault}");
            await pace.WaitForNextTickAsync();
        }
        return losses;
    }

    private Task StopSwitchAsync(string end)
    {
        if (end == "exit")
            Node.Ovs.StopVswitchd();
        else
            Node.Ovs.KillVswitchd();
        return ExpectRestoreWaitAsync(isSet: true);
    }

    private async Task StartSwitchAsync()
    {
        Node.Ovs.StartVswitchd();
        await ExpectRestoreWaitAsync(isSet: false);
        // Only once it handles upcalls again does ovs-vswitchd compare the kernel's flows with its tables.
        await Expect.AnswerAsync(KernelLab.ServerName(Node), Client.Namespace, lab.ServerOn(Node).Address, KernelLab.Port, Protocol.Tcp);
        Node.Ovs.Appctl("revalidator/wait");
    }

    private Task ExpectRestoreWaitAsync(bool isSet) => Expect.EventuallyAsync(
        $"the agent {(isSet ? "sets" : "clears")} flow-restore-wait", () => Node.Ovs.Vsctl("get", "Open_vSwitch", ".", "other_config"),
        settings => settings.Contains("flow-restore-wait=\"true\"", StringComparison.Ordinal) == isSet);

    private string TunnelDeviceIndex() => Node.Namespace.Ip("-o", "link", "show", "vxlan_sys_4789").Split(':')[0];

    private async Task ExpectTrafficAsync(Pod client, Service service)
    {
        foreach (var v6 in (bool[])[false, true])
        {
            foreach (var node in lab.Nodes)
                await Expect.AnswerAsync(KernelLab.ServerName(node), client.Namespace, lab.ServerOn(node).Ip(v6), KernelLab.Port, Protocol.Tcp);
            await Expect.AnswerAsync("outside", client.Namespace, Addresses.Outside(v6), KernelLab.Port, Protocol.Tcp);
            foreach (var from in (LabNamespace[])[client.Namespace, Node.Namespace])
                await Expect.AnswerAsync(KernelLab.ServerName(lab.Second), from, service.ClusterIp(v6), Service.Port, Protocol.Tcp);
        }
    }
}
