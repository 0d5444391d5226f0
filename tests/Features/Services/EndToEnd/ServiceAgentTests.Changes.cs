using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

// What changes while pods connect: endpoints, agents, Open vSwitch.
public sealed partial class ServiceAgentTests
{
    [SkippableFact]
    public Task Endpoints_come_and_go_and_new_connections_follow() => lab.TestAsync(async () =>
    {
        // A node without any route to the Service would say so instead of refusing.
        lab.First.Namespace.Ip("route", "replace", "default", "via", ServiceLab.Outside);
        using var client = await lab.First.AddPodAsync();
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = LabTraffic.Serve(near.Namespace, ServiceAgentLab.PodPort, "near");
        using var farServer = LabTraffic.Serve(far.Namespace, ServiceAgentLab.PodPort, "far");
        lab.PutWeb(near, far);
        await BecomesAsync(client, [$"far {client.Address}", $"near {client.Address}"], "both serve");
        lab.PutWeb(far);
        await BecomesAsync(client, [$"far {client.Address}"], "one has gone");
        lab.PutWeb();
        await LabWait.UntilAsync(() => IsRefusedAsync(client), "nobody serves, and the client learns of it at once", Long);
        lab.PutWeb(near);
        await BecomesAsync(client, [$"near {client.Address}"], "one is back");
    });

    [SkippableFact]
    public Task While_agents_restart_no_connection_fails_and_after_Open_vSwitch_has_all_is_as_before() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var client = await node.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var server = LabTraffic.Serve(far.Namespace, ServiceAgentLab.PodPort, "far");
        lab.PutWeb(far);
        await BecomesAsync(client, [$"far {client.Address}"], "the Service is served");
        var groups = Groups();
        Assert.Contains(far.Address, groups, StringComparison.Ordinal);
        await FabricTool.UntilJournalledAsync(node, "default/web", far.Address);

        var restart = node.CrashAndRestartAsync();
        while (!restart.IsCompleted)
            Assert.Equal($"far {client.Address}", await LabTraffic.AskAsync(client.Namespace, ServiceAgentLab.Web, 80));
        await restart;

        node.Ovs.KillVswitchd();
        node.Ovs.StartVswitchd();
        await BecomesAsync(client, [$"far {client.Address}"], "the Service is served again");
        Assert.Equal(groups, Groups());

        // Open vSwitch lists them in no order.
        string Groups() => string.Join('\n', node.Ovs.Ofctl("--no-names", "dump-groups", "br-fabric").Split('\n').Order(StringComparer.Ordinal));
    });

    [SkippableFact]
    public Task Datagrams_to_an_endpoint_that_has_gone_reach_another_one_from_the_same_port() => lab.TestAsync(async () =>
    {
        using var client = await lab.First.AddPodAsync();
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = LabTraffic.ServeDatagrams(near.Namespace, IPAddress.IPv6Any, ServiceAgentLab.PodPort, "near");
        using var farServer = LabTraffic.ServeDatagrams(far.Namespace, IPAddress.IPv6Any, ServiceAgentLab.PodPort, "far");
        lab.PutWeb("UDP", near);
        await LabWait.UntilAsync(async () => await AskAsync() == $"near {client.Address}", "the first one answers", Long);
        lab.PutWeb("UDP", far);
        await LabWait.UntilAsync(async () => await AskAsync() == $"far {client.Address}", "the other one answers", Long);

        Task<string?> AskAsync() => LabTraffic.AskDatagramAsync(client.Namespace, ServiceAgentLab.Web, 80, 6053);
    });

    [SkippableFact]
    public Task An_association_of_SCTP_goes_to_an_endpoint_and_its_answers_come_from_the_Service() => lab.TestAsync(async () =>
    {
        using var client = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var asking = new SctpEnd(client.Namespace);
        using var serving = new SctpEnd(far.Namespace);
        // The userspace datapath translates no ports of SCTP.
        lab.PutWeb("SCTP", ServiceAgentLab.PodPort, far);
        string? received = null;
        await LabWait.UntilAsync(async () =>
        {
            asking.Send(ServiceAgentLab.Web, 5000, ServiceAgentLab.PodPort);
            return (received = await serving.ReceiveAsync(TimeSpan.FromSeconds(1))) is not null;
        }, "the endpoint gets the packet", Long);
        Assert.Equal($"{client.Address}:5000 → {far.Address}:{ServiceAgentLab.PodPort}", received);

        serving.Send(client.Address, ServiceAgentLab.PodPort, 5000);

        Assert.Equal($"{ServiceAgentLab.Web}:{ServiceAgentLab.PodPort} → {client.Address}:5000", await asking.ReceiveAsync(Long));
    });

    /// <summary>Awaits that ten connections in a row reach these servers and no others.</summary>
    private static Task BecomesAsync(Pod client, string[] answers, string what) => LabWait.UntilAsync(async () =>
    {
        var seen = new SortedSet<string>(StringComparer.Ordinal);
        for (var i = 0; i < 10; i++)
            seen.Add(await LabTraffic.AskAsync(client.Namespace, ServiceAgentLab.Web, 80) ?? "nobody");
        return seen.SetEquals(answers);
    }, what, Long);

    private static async Task<bool> IsRefusedAsync(Pod client)
    {
        using var socket = LabTraffic.Open(client.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(ServiceAgentLab.Web), 80, deadline.Token);
            return false;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }
}
