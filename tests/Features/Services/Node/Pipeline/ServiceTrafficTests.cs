using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Pods as clients of Services that the bridge serves, on one node and across two.</summary>
[Trait("Feature", "services")]
public sealed class ServiceTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>, IAsyncLifetime
{
    private const string Service4 = "10.96.9.1", Service6 = "fd00:10:96:9::1", External = "192.0.2.9", Balancer = "192.0.2.10";

    private static readonly ImmutableHashSet<IpAddress> s_own = [IpAddress.Parse("10.96.9.53")];

    private readonly List<Flow> _flows = [];

    public async Task InitializeAsync()
    {
        if (LabRequirements.Missing is not null)
            return;
        _flows.AddRange(ServiceFlows.For(lab.Node1.Parameters, 9));
        _flows.AddRange(new[] { lab.Pod1A, lab.Pod1B }.SelectMany(pod => ServiceFlows.ForPod(lab.Node1.Parameters, pod.Endpoint)));
        await lab.Node1.ChangeAsync([], _flows);
        lab.SetNodeRules();
    }

    public Task DisposeAsync() => LabRequirements.Missing is not null ? Task.CompletedTask : lab.Node1.ChangeAsync(_flows, []);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connections_are_shared_among_endpoints_here_there_and_outside_and_keep_the_clients_address(bool v6)
    {
        NeedsLab();
        var outside = v6 ? "fd00:30::254" : PipelineLab.OutsideAddress;
        var client = lab.Pod1B.Address(v6);
        await ServeAsync(Frontend(v6, lab.Pod1A.Address(v6), lab.Pod2A.Address(v6), outside));

        var answers = await AskManyAsync(lab.Pod1B, v6 ? Service6 : Service4, 60);

        Assert.Equal(new[] { $"1A {client}", $"2A {client}", $"outside {(v6 ? "fd00:30::1" : lab.Node1.Address)}" },
            answers.Order(StringComparer.Ordinal).Distinct());
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pod_reaches_itself_by_its_own_Service(bool v6)
    {
        NeedsLab();
        await ServeAsync(Frontend(v6, lab.Pod1A.Address(v6)));

        Assert.Equal(v6 ? "1A 100::2" : "1A 169.254.1.2", await LabTraffic.AskAsync(lab.Pod1A.Namespace, v6 ? Service6 : Service4, 80));
        Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, v6 ? Service6 : Service4, 80));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Without_endpoints_TCP_and_UDP_are_refused_at_once(bool v6)
    {
        NeedsLab();
        var address = v6 ? Service6 : Service4;
        await ServeAsync(Frontend(v6), Frontend(v6) with { Id = 2, Protocol = PortRange.Udp });

        using var socket = LabTraffic.Open(lab.Pod1A.Namespace, IPAddress.Parse(address).AddressFamily, SocketType.Stream);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var refused = await Assert.ThrowsAsync<SocketException>(async () => await socket.ConnectAsync(IPAddress.Parse(address), 80, deadline.Token));
        Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(lab.Pod1A.Namespace, address, 80));

        await ServeAsync(Frontend(v6, lab.Pod1B.Address(v6)));
        Assert.NotNull(await LabTraffic.AskAsync(lab.Pod1A.Namespace, address, 80));
    }

    [SkippableFact]
    public async Task An_ICMP_error_of_the_endpoint_reaches_the_client()
    {
        NeedsLab();
        await ServeAsync(Frontend(false, lab.Pod2A.V4) with { Protocol = PortRange.Udp, Endpoints = [new ServiceEndpoint(IpAddress.Parse(lab.Pod2A.V4), 4)] });

        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(lab.Pod1A.Namespace, Service4, 80));
    }

    [SkippableFact]
    public async Task An_established_connection_outlives_its_endpoint_and_new_ones_go_elsewhere()
    {
        NeedsLab();
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var listener = LabTraffic.Open(lab.Pod2A.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Any, 7081));
        listener.Listen();
        var there = Frontend(false) with { Endpoints = [new ServiceEndpoint(IpAddress.Parse(lab.Pod2A.V4), 7081)] };
        await ServeAsync(there);
        using var client = LabTraffic.Open(lab.Pod1A.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        await client.ConnectAsync(IPAddress.Parse(Service4), 80, deadline.Token);
        using var server = await listener.AcceptAsync(deadline.Token);

        await ServeAsync(Frontend(false, lab.Pod1B.V4));
        Assert.Equal($"1B {lab.Pod1A.V4}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, Service4, 80));
        for (var i = 0; i < 3; i++)
        {
            await client.SendAsync("more"u8.ToArray(), deadline.Token);
            Assert.Equal(4, await server.ReceiveAsync(new byte[10], deadline.Token));
            await server.SendAsync("answer"u8.ToArray(), deadline.Token);
            Assert.Equal(6, await client.ReceiveAsync(new byte[10], deadline.Token));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_keeps_its_endpoint_while_others_come_and_gets_another_when_it_goes(bool v6)
    {
        NeedsLab();
        var address = v6 ? Service6 : Service4;
        string[] all = [lab.Pod1A.Address(v6), lab.Pod1B.Address(v6), lab.Pod2A.Address(v6)];
        var frontend = Frontend(v6, all[..2]) with { AffinitySeconds = 10_800 };
        await ServeAsync(frontend);
        await using var connection = await lab.Node1.ConnectAsync();
        await connection.ApplyAsync([FlowMod.Delete(60, cookie: 0xf4UL << 56 | 10, cookieMask: ulong.MaxValue)]);
        Refresh();
        var kept = (await LabTraffic.AskAsync(lab.Pod1A.Namespace, address, 80))![..2];
        Refresh();
        var flows = await connection.DumpFlowsAsync(new FlowFilter { Table = 60 });
        var learned = Assert.Single(flows, flow => flow.Priority == ServicePriority.ServiceAffinity.Learned);
        Assert.All(flows.Where(flow => flow.Priority > 0), flow => Assert.True(ServiceGroups.IsLearned(flow)));
        Assert.Equal(10_800, learned.IdleTimeout);

        await ServeAsync(Frontend(v6, all) with { AffinitySeconds = 10_800 });
        Assert.Equal([kept], (await AskManyAsync(lab.Pod1A, address, 20)).Select(answer => answer[..2]).Distinct());

        string[] others = [.. all.Where(a => a != (kept == "1A" ? all[0] : all[1]))];
        await ServeAsync(Frontend(v6, others) with { AffinitySeconds = 10_800 });
        Assert.DoesNotContain(await AskManyAsync(lab.Pod1A, address, 10), answer => answer.StartsWith(kept, StringComparison.Ordinal));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clients_choice_repeats_while_the_seed_lasts_and_is_independent_after_the_timeout(bool v6)
    {
        NeedsLab();
        var address = v6 ? Service6 : Service4;
        await ServeAsync(Frontend(v6, lab.Pod1A.Address(v6), lab.Pod1B.Address(v6), lab.Pod2A.Address(v6)) with { AffinitySeconds = 10_800 });
        await using var connection = await lab.Node1.ConnectAsync();
        await ExpireAsync(flow => flow.Priority > 0);

        // As for connections that are translated before the first one's flow is learned.
        Assert.Single(await ChooseAsync(8, flow => flow.Priority == ServicePriority.ServiceAffinity.Learned));
        // By chance, one endpoint is chosen 20 times in one of 10^9 runs.
        Assert.NotEqual(1, (await ChooseAsync(20, flow => flow.IdleTimeout is > 0 and <= 10_800 || flow.HardTimeout is > 0 and <= 10_800)).Count);

        async Task<HashSet<string>> ChooseAsync(int times, Func<Flow, bool> isExpired)
        {
            var endpoints = new HashSet<string>();
            for (var i = 0; i < times; i++)
            {
                endpoints.Add((await LabTraffic.AskAsync(lab.Pod1A.Namespace, address, 80))![..2]);
                await ExpireAsync(isExpired);
            }
            return endpoints;
        }

        async Task ExpireAsync(Func<Flow, bool> isExpired)
        {
            Refresh();
            var flows = await connection.DumpFlowsAsync(new FlowFilter { Table = 60 });
            await connection.ApplyAsync([.. flows.Where(isExpired).Select(flow => FlowMod.DeleteStrict(flow.Key))]);
            Refresh();
        }
    }

    [SkippableFact]
    public async Task Each_kind_of_address_has_the_endpoints_of_its_policy_and_a_load_balancers_asks_where_the_client_is()
    {
        NeedsLab();
        var frontend = Frontend(false) with
        {
            InternalPolicy = TrafficPolicy.Local,
            Endpoints = [new(IpAddress.Parse(lab.Pod1B.V4), 8080, EndpointUse.Local), new(IpAddress.Parse(lab.Pod2A.V4), 8080)],
            Addresses =
            [
                new(IpAddress.Parse(Service4)), new(IpAddress.Parse(External), ServiceAddressKind.External),
                new(IpAddress.Parse(Balancer), ServiceAddressKind.LoadBalancer),
            ],
            SourceRanges = [Cidr.Parse($"{lab.Pod1A.V4}/32")],
        };
        await ServeAsync(frontend);

        Assert.Equal($"1B {lab.Pod1A.V4}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, Service4, 80));
        Assert.Equal($"2A {lab.Pod1A.V4}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, External, 80));
        Assert.Equal($"2A {lab.Pod1A.V4}", await LabTraffic.AskAsync(lab.Pod1A.Namespace, Balancer, 80));
        Assert.Null(await LabTraffic.AskAsync(lab.Pod1B.Namespace, Balancer, 80, within: TimeSpan.FromSeconds(1)));
    }

    [SkippableFact]
    public async Task A_client_that_asks_the_endpoint_itself_from_the_same_port_gets_the_endpoints_own_answer()
    {
        NeedsLab();
        using var server = LabTraffic.ServeDatagrams(lab.Pod1B.Namespace, IPAddress.Any, 7053, "1B");
        await ServeAsync(Frontend(false) with { Protocol = PortRange.Udp, Endpoints = [new ServiceEndpoint(IpAddress.Parse(lab.Pod1B.V4), 7053)] });

        for (var round = 0; round < 3; round++)
        {
            // An answer that comes from elsewhere does not reach the client.
            Assert.Equal($"1B {lab.Pod1A.V4}", await LabTraffic.AskDatagramAsync(lab.Pod1A.Namespace, Service4, 80, 6053));
            Assert.Equal($"1B {lab.Pod1A.V4}", await LabTraffic.AskDatagramAsync(lab.Pod1A.Namespace, lab.Pod1B.V4, 7053, 6053));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fragmented_datagrams_between_pods_pass_the_flows_of_Services(bool v6)
    {
        NeedsLab();
        foreach (var (pod, name) in new[] { (lab.Pod1B, "1B"), (lab.Pod2A, "2A") })
        {
            using var server = LabTraffic.ServeDatagrams(pod.Namespace, IPAddress.Parse(pod.Address(v6)), 7054, name);
            Assert.Equal($"{name} {lab.Pod1A.Address(v6)}", await LabTraffic.AskDatagramAsync(lab.Pod1A.Namespace, pod.Address(v6), 7054, bytes: 5000));
        }
    }

    private static ServiceFrontend Frontend(bool v6, params string[] endpoints) => new(1, "shop", "web", "", PortRange.Tcp, 80,
        [new ServiceAddress(IpAddress.Parse(v6 ? Service6 : Service4))], 0, [.. endpoints.Select(e => new ServiceEndpoint(IpAddress.Parse(e), 8080)).Order()]);

    /// <summary>Replaces what the node serves.</summary>
    private async Task ServeAsync(params ServiceFrontend[] frontends)
    {
        var flows = frontends.SelectMany(f => ServiceFlows.For(lab.Node1.Parameters, f, s_own, 10)).ToArray();
        var kept = flows.Concat(_flows).Select(flow => flow.Key).ToHashSet();
        await using var connection = await lab.Node1.ConnectAsync();
        var old = (await connection.DumpFlowsAsync(new FlowFilter { Cookie = 0xf4UL << 56 | 10, CookieMask = ulong.MaxValue }))
            .Where(flow => flow.IdleTimeout == 0 && !kept.Contains(flow.Key));
        BridgeChange[] changes =
        [
            .. frontends.SelectMany(ServiceGroups.For).Select(GroupMod.Set),
            .. old.Select(flow => FlowMod.DeleteStrict(flow.Key)), .. flows.Select(FlowMod.Add),
        ];
        await connection.ApplyBundleAsync(changes);
        Refresh();
    }

    /// <summary>Waits until the datapath's cache agrees with the flows. Until then, a packet may go where an earlier one went.</summary>
    private void Refresh() => lab.Node1.Ovs.Appctl("revalidator/wait");

    private static async Task<List<string>> AskManyAsync(PipelinePod client, string address, int times)
    {
        var answers = new List<string>();
        for (var i = 0; i < times; i++)
            answers.Add(await LabTraffic.AskAsync(client.Namespace, address, 80) ?? "none");
        return answers;
    }

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
}
