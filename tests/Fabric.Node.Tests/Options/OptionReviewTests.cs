using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Agent;
using Fabric.Node.Tests.Kubernetes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests;

public sealed class OptionReviewTests
{
    private const string Services = "10.96.0.0/12,fd00:96::/112";

    private static readonly ObservedClusterSettings s_cluster =
        new(ServiceRanges: [Cidr.Parse("10.96.0.0/16"), Cidr.Parse("fd00:96::/112"), Cidr.Parse("10.7.0.0/24")]);

    [Theory]
    [InlineData("overlay=geneve")]
    [InlineData("overlay=gre")]
    [InlineData("overlay-port=8472")]
    [InlineData("overlay=geneve overlay-port=7000 vni=9")]
    [InlineData("bridge=br-other")]
    [InlineData("datapath-type=netdev")]
    public void A_disruptive_change_needs_the_confirmation_that_its_refusal_names(string changes)
    {
        var confirmation = changes.Replace(' ', ',');

        var refused = Review(changes);

        Assert.EndsWith($"--confirm-change {confirmation}", Assert.Single(refused.Refusals), StringComparison.Ordinal);
        Assert.Equal(BridgeOf(Parse("")), BridgeOf(refused.Effective));
        Assert.Single(Review($"{changes} confirm-change=vni=8").Refusals);
        Assert.Equal(BridgeOf(Parse(changes)), BridgeOf(Review($"{changes} confirm-change={confirmation}").Effective));
    }

    [Fact]
    public void A_non_disruptive_change_is_applied()
    {
        var (state, geneve) = (Running(), Parse("overlay=geneve"));

        Assert.Empty(OptionReview.Of(geneve, state, s_cluster with { Overlay = OverlaySettings.Of(geneve) }).Refusals);
        Assert.Empty(OptionReview.Of(geneve, state with { Tunnels = state.Tunnels.Clear() }, s_cluster).Refusals);
        Assert.Empty(OptionReview.Of(geneve, state with { Flows = NodeState.Initial.Flows }, s_cluster).Refusals);
        Assert.Empty(OptionReview.Of(Parse("datapath-type=netdev"), state with { Ports = state.Ports.Clear() }, s_cluster).Refusals);
        Assert.Empty(Review("service-cidr=10.96.0.0/16,fd00:96::/108").Refusals);
    }

    [Theory]
    [InlineData("10.43.0.0/16,fd00:96::/112", "leaves out the ClusterIPs of 10.96.0.0/16:")]
    [InlineData("10.96.0.0/12", "leaves out the ClusterIPs of fd00:96::/112:")]
    [InlineData(Services + ",192.0.0.0/16", "contains the node address 192.0.2.")]
    public void A_wrong_service_cidr_is_not_applied(string value, string cause)
    {
        var review = Review($"service-cidr={value}");

        Assert.Contains(cause, Assert.Single(review.Refusals), StringComparison.Ordinal);
        Assert.Equal(Services, string.Join(',', review.Effective.ServiceCidrs));
    }

    [Fact]
    public void Without_the_api_server_a_service_cidr_may_only_grow()
    {
        Assert.Single(OptionReview.Of(Parse("service-cidr=10.96.0.0/16,fd00:96::/112"), Running(), new ObservedClusterSettings()).Refusals);
        Assert.Empty(OptionReview.Of(Parse("service-cidr=10.96.0.0/11,fd00:96::/112"), Running(), new ObservedClusterSettings()).Refusals);
    }

    [Theory]
    [InlineData("10.96.0.0/16", "10.96.0.0/12")]
    [InlineData("fd00:96::/112", "fd00:96::/108")]
    [InlineData("10.96.0.0/16", "10.96.0.0/16,10.16.0.0/24,fd00:16::/112")]
    public void Ranges_of_ServiceCIDRs_do_not_make_an_unchanged_option_need_the_api_server(string option, string routed) => SimulatedLoop.Run(async time =>
    {
        var folder = Directory.CreateTempSubdirectory("fabric-options-");
        try
        {
            using var directory = StateDirectory.Open(folder.FullName);
            Assert.True(await IsAcceptedAsync(option, before: option));

            Assert.True(await IsAcceptedAsync(option, before: routed));

            Assert.False(await IsAcceptedAsync("10.43.0.0/16", before: routed));
            Assert.False(await IsAcceptedAsync("10.43.0.0/16", before: routed));
            Assert.True(await IsAcceptedAsync(option, before: routed));

            async Task<bool> IsAcceptedAsync(string value, string before)
            {
                var (journal, api, state) = (new MemoryJournal(), new ObservedApi(time), Running());
                api.Faults.Enqueue(ApiFault.Unreachable);
                var bridge = state.Bridge with { Configured = BridgeOf(Parse($"service-cidr={before}")) };
                await journal.SaveSnapshotAsync(NodeStateSnapshot.Of(state with { Ordering = 1, Bridge = bridge, Ports = state.Ports.Clear() }), default);
                var projection = new NodeProjection(journal, NodeEvents.Catalog, new HlcClock(time, default));
                await projection.LoadAsync(default);
                var guard = new OptionGuard(Parse($"service-cidr={value}"), projection, directory, api.Api, time, NullLogger<OptionGuard>.Instance);
                return string.Join(',', (await guard.ReviewAsync(null, default)).ServiceCidrs) == value;
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }, TimeSpan.FromMinutes(1));

    [Theory]
    [InlineData("10.42.0.0/16", true)]
    [InlineData("10.244.0.0/15", false)]
    [InlineData("10.244.0.0/16,fd00:244::/48", false)]
    public void A_cluster_cidr_outside_the_pod_network_is_a_fault(string value, bool isFault) =>
        Assert.Equal(isFault, OptionReview.ClusterCidrFault(Parse($"cluster-cidr={value}"), Running()) is not null);

    [Theory]
    [InlineData("on")]
    [InlineData("overlay=")]
    [InlineData("mtu=1400")]
    public void An_invalid_confirmation_is_an_error(string value)
    {
        var errors = new List<string>();
        Parse($"confirm-change={value}", errors);
        Assert.StartsWith($"--confirm-change: '{value}' is not NAME=VALUE", Assert.Single(errors), StringComparison.Ordinal);
    }

    private static OptionReview Review(string changes) => OptionReview.Of(Parse(changes), Running(), s_cluster);

    private static NodeOptions Parse(string changes, List<string>? errors = null)
    {
        var given = changes.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(c => c.Split('=', 2)).ToDictionary(c => c[0], c => c[1]);
        given.TryAdd("service-cidr", Services);
        errors ??= [];
        return new NodeOptionsParser(
            RawOptions.Merge(given, new Dictionary<string, string>(), new Dictionary<string, string>(), "", errors), errors).Parse("a")!;
    }

    private static BridgeEvent.BridgeConfigured BridgeOf(NodeOptions options) =>
        (SampleOptions.Parameters("a") with { Options = options }).BridgeFor([Cidr.Parse("10.244.1.0/24")], options.ClusterCidrs);

    /// <summary>A node with flows, a pod and a peer.</summary>
    private static NodeState Running()
    {
        var (empty, peer) = (NodeState.Initial, new NodeName("b"));
        return empty with
        {
            Bridge = empty.Bridge with { Configured = BridgeOf(Parse("")) },
            Flows = new FlowRecorder.State([1]),
            Ports = empty.Ports.Add(AttachmentId.Parse("pod/eth0", null), new Port().Initial),
            Tunnels = empty.Tunnels.Add(peer, new TunnelEvent.TunnelOpened(peer, "uid-b", [IpAddress.Parse("192.0.2.2")], [])),
        };
    }
}
