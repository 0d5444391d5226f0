using System.Globalization;
using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests;

/// <summary>What <see cref="OvsSwitch"/> does about the userspace datapath's caches and features, with packets from the gateway device.</summary>
public sealed class UserspaceDatapathTests
{
    private static readonly string s_bridge = SwitchBench.Bridge.Bridge, s_gateway = SwitchBench.Bridge.Gateway.Value;

    [SkippableFact]
    public Task A_flush_leaves_none_of_an_addresses_connections_although_the_table_shrinks_meanwhile() => RunAsync(async (ovs, bridge) =>
    {
        await AddAsync(bridge, "ip actions=ct(commit,zone=7)");
        foreach (var address in (string[])["10.1.0.5", "10.1.0.6"])
        {
            var count = address == "10.1.0.5" ? 200 : 1;
            await LabWait.UntilAsync(() =>
            {
                for (var port = 1; port <= count; port++)
                    LabTraffic.Send(ovs.Namespace, [1], address, port);
                return Task.FromResult(Tracked(address) >= count);
            }, $"the connections to {address} are tracked");
        }

        await bridge.FlushConnectionsAsync([new ZonedAddress(7, IpAddress.Parse("10.1.0.5"))], CancellationToken.None);

        Assert.Equal(0, Tracked("10.1.0.5"));
        Assert.NotEqual(0, Tracked("10.1.0.6"));

        int Tracked(string address) => ovs.Appctl("dpctl/dump-conntrack", "zone=7").Split('\n').Count(l => l.Contains($"dst={address},", StringComparison.Ordinal));
    });

    [SkippableFact]
    public Task Cached_flows_that_overlap_all_get_the_new_actions() => RunAsync(async (ovs, bridge) =>
    {
        // Pairs of a narrow and a wide cached flow. Open vSwitch before 3.1.3 modifies the wide one of a pair twice if its lookup finds that first.
        // It searches masks in the order in which they came, so another flow brings the wide one first.
        ovs.Namespace.Ip("route", "add", "10.2.0.0/16", "dev", s_gateway);
        await AddAsync(bridge, Tracking("priority=1,ip,nw_dst=10.2.0.0/16", 1));
        await LabWait.UntilAsync(() =>
        {
            LabTraffic.Send(ovs.Namespace, [1], "10.2.0.2", 9);
            return Task.FromResult(ovs.Appctl("dpctl/dump-flows").Contains("dst=10.2.0.2/255.255.0.0", StringComparison.Ordinal));
        }, "a flow with the wide mask is cached");
        await AddAsync(bridge, Tracking("priority=1,ip,nw_dst=10.1.2.0/24", 1));
        await AllCachedAsync(1, "10.1.2.2");
        var narrow = Flow.Parse(Tracking("priority=1,ip,nw_dst=10.1.2.0/24", 1));
        await bridge.ChangeFlowsAsync([narrow], [Flow.Parse(Tracking("priority=1,ip,nw_dst=10.1.0.0/16", 1))], GroupChange.None, CancellationToken.None);
        await AllCachedAsync(1, "10.1.2.2", "10.1.0.2");

        for (var zone = 2; zone <= 4; zone++)
        {
            await AddAsync(bridge, Tracking("priority=1,ip,nw_dst=10.1.0.0/16", zone));
            await AllCachedAsync(zone, "10.1.2.2", "10.1.0.2");
        }

        static string Tracking(string match, int zone) => string.Create(CultureInfo.InvariantCulture, $"{match} actions=ct(commit,zone={zone})");

        // An idle flow would leave the cache by itself after 10 s.
        Task AllCachedAsync(int zone, params string[] addresses) => LabWait.UntilAsync(() =>
        {
            foreach (var address in addresses)
                LabTraffic.Send(ovs.Namespace, [1], address, 9);
            string[] cached = [.. ovs.Appctl("dpctl/dump-flows").Split('\n').Where(l => l.Contains("dst=10.1.", StringComparison.Ordinal))];
            return Task.FromResult(cached.Length > 0 && cached.All(l => l.EndsWith($"zone={zone})", StringComparison.Ordinal)));
        }, $"all cached flows use zone {zone}", TimeSpan.FromSeconds(8));
    });

    [SkippableFact]
    public Task A_datapath_that_lacks_a_feature_is_refused_or_reported_by_its_name() => RunAsync(async (ovs, _) =>
    {
        var notices = new List<string>();
        ovs.Appctl("dpif/set-dp-features", s_bridge, "ct_state_nat", "false");
        await using var limited = new OvsSwitch(ovs.Endpoint, ovs.RunFolder, TimeProvider.System, new CallbackLogger(notices.Add));
        await limited.ConnectAsync(SwitchBench.Bridge, CancellationToken.None);
        Assert.Contains("the datapath lacks CT state NAT, which Services need; ", Assert.Single(notices), StringComparison.Ordinal);
        var refused = await Assert.ThrowsAsync<SwitchException>(() => AddAsync(limited, "ip actions=ct(table=5,zone=7,nat)"));
        Assert.True(refused.IsRefusal);
        Assert.StartsWith("NXBAC_CT_DATAPATH_SUPPORT (the datapath lacks CT state NAT", refused.Message, StringComparison.Ordinal);

        ovs.Appctl("dpif/set-dp-features", s_bridge, "ct_zone", "false");
        await using var unusable = new OvsSwitch(ovs.Endpoint, ovs.RunFolder, TimeProvider.System, new CallbackLogger(notices.Add));
        var failure = await Assert.ThrowsAsync<SwitchException>(() => unusable.ConnectAsync(SwitchBench.Bridge, CancellationToken.None));
        Assert.False(failure.IsTransient);
        Assert.StartsWith("it lacks CT zone; ", failure.Message, StringComparison.Ordinal);
    });

    private static Task AddAsync(OvsSwitch bridge, string flow) => bridge.ChangeFlowsAsync([], [Flow.Parse(flow)], GroupChange.None, CancellationToken.None);

    private static async Task RunAsync(Func<ScratchOvs, OvsSwitch, Task> test)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var ovs = ScratchOvs.Start();
        Exception? escaped = null;
        await using var loop = new EventLoop("test", e => escaped = e);
        await loop.RunAsync(async () =>
        {
            await using var bridge = new OvsSwitch(ovs.Endpoint, ovs.RunFolder, TimeProvider.System, new CallbackLogger(notice => Assert.Fail(notice)));
            await bridge.ConnectAsync(SwitchBench.Bridge, CancellationToken.None);
            ovs.Namespace.Run("sh", "-ec", $"ip address add 10.1.255.1/16 dev {s_gateway}; ip link set {s_gateway} arp off up");
            await test(ovs, bridge);
        });
        Assert.Null(escaped);
    }
}
