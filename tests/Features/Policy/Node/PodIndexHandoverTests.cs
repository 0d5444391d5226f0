using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using ObjectKey = Fabric.Kubernetes.ObjectKey;

namespace Fabric.Node.Tests.Policies;

/// <summary>How the successor of a large cluster's leader gets all pods.</summary>
[Trait("Feature", "policies")]
public sealed class PodIndexHandoverTests
{
    private static readonly PeerSelector Web = PeerSelector.Parse("pods app=web in namespace default");

    private static readonly TimeSpan Settles = TimeSpan.FromSeconds(5);

    [Fact]
    public void Only_the_first_leader_lists_the_pods_however_often_the_leader_changes() => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        var expected = new List<string> { "10.244.9.1/32" };
        for (var round = 2; round < 6; round++)
        {
            // The pod is on the leader's own node, and the successor has no set of its own.
            await api.PutAsync($"web-{round}", "web", $"10.244.9.{round}", node: $"node-{round - 1}");
            expected.Add($"10.244.9.{round}/32");
            var successor = StartSuccessor(api, $"node-{round}", leader);
            await Task.Delay(Settles, time);
            // The lease is free for a moment.
            (leader.IsSingleton, successor.IsNextLeader) = (false, false);
            await Task.Delay(Settles, time);
            (successor.IsSingleton, leader.IsSilent, leader) = (true, true, successor);
        }
        leader.Peers.Follow([Web]);

        await leader.UntilAsync(Web, [.. expected]);
        Assert.Equal(["node-1"], api.Listers);
    });

    [Fact]
    public void What_changes_during_the_copy_arrives_by_the_watch() => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        leader.SentPods = async () =>
        {
            Delete(api, "web-1");
            await api.PutAsync("web-2", "web", "10.244.9.2");
        };

        var successor = StartSuccessor(api, "node-2", leader);

        await UntilAloneAsync(successor, time, "10.244.9.2/32");
        Assert.Equal(["node-1"], api.Listers);
    });

    [Theory]
    [InlineData("expired")]
    [InlineData("broken")]
    public void A_copy_that_fails_is_followed_by_a_list_and_leaves_no_deleted_pod(string fault) => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        leader.SentPods = async () =>
        {
            Delete(api, "web-1");
            await api.PutAsync("web-2", "web", "10.244.9.2");
            if (fault == "broken")
                throw new IOException("the leader has stopped");
            api.State.Compact(api.State.Revision);
        };

        var successor = StartSuccessor(api, "node-2", leader);

        await UntilAloneAsync(successor, time, "10.244.9.2/32");
        Assert.Equal(["node-1", "node-2"], api.Listers);
    });

    [Fact]
    public void After_a_restart_of_the_API_server_only_the_leader_lists() => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        var successor = StartSuccessor(api, "node-2", leader);
        await Task.Delay(Settles, time);
        api.State.SendBookmarks();
        await Task.Delay(Settles, time);

        api.State.CloseWatches(new KubernetesException("WATCH pods", ApiFault.Unreachable, "the connection broke", hadNoEffect: true));
        Delete(api, "web-1");
        await api.PutAsync("web-2", "web", "10.244.9.2");
        api.State.Compact(api.State.Revision);

        await UntilAloneAsync(successor, time, "10.244.9.2/32");
        Assert.Equal(["node-1", "node-1"], api.Listers);
    });

    [Fact]
    public void The_successor_of_an_older_release_lists_at_once() => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        leader.IsOlderRelease = true;

        StartSuccessor(api, "node-2", leader);
        await Task.Delay(Settles, time);

        Assert.Equal(["node-1", "node-2"], api.Listers);
        Assert.Contains(api.Log, line => line.Contains("the leader runs another release", StringComparison.Ordinal));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_successor_waits_for_a_silent_leader_until_it_leads_or_the_time_is_over(bool leads) => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        leader.IsSilent = true;
        var successor = StartSuccessor(api, "node-2", leader);
        await Task.Delay(PodIndexHandover.Timeout - Settles * 3, time);
        Assert.Equal(["node-1"], api.Listers);

        successor.IsSingleton = leads;
        await Task.Delay(leads ? Settles : Settles * 5, time);

        Assert.Equal(["node-1", "node-2"], api.Listers);
    });

    [Fact]
    public void A_leader_whose_watch_is_silent_hands_nothing_over() => PeerAgents.Run(async (api, time) =>
    {
        var leader = await StartLeaderAsync(api, time);
        Assert.NotNull(leader.Peers.PodSnapshot);

        await Task.Delay(TimeSpan.FromMinutes(4), time);
        Assert.Null(leader.Peers.PodSnapshot);

        api.State.SendBookmarks();
        await Task.Delay(Settles, time);
        Assert.NotNull(leader.Peers.PodSnapshot);
    });

    [Fact]
    public void Every_property_of_a_pod_survives_the_copy()
    {
        var labels = ImmutableSortedDictionary<string, string>.Empty.Add("app", "web").Add("Tier", "1");
        var plain = new PodInfo("shop", "", labels, [], []);
        PodInfo[] kinds =
        [
            plain, plain, plain with { IsHostNetwork = true }, plain with { Labels = labels.Clear() },
            plain with { Addresses = [IpAddress.Parse("10.244.0.2"), IpAddress.Parse("fd00::2")], Ports = [new("http", new PortRange(PortRange.Tcp, 80))] },
            plain with { Networks = plain.Networks.Add("shop/vlan", [IpAddress.Parse("192.0.2.7")]) },
            plain with { Precedence = new AddressPrecedence(IsAttached: false, IsTerminating: true, DateTimeOffset.UnixEpoch.AddDays(3)) },
        ];
        var pods = Enumerable.Range(0, 1200)
            .Select(n => new WatchedPod(kinds[n % kinds.Length] with { Namespace = $"ns-{n / 100}", Name = $"pod-{n:0000}" }, n % 5 == 0 ? null : $"node-{n % 3}"))
            .ToImmutableSortedDictionary(pod => new ObjectKey(pod.Info.Namespace, pod.Info.Name), pod => pod);

        var lines = PodIndexLine.Of(new(pods, "7")).Select(line => JsonSerializer.Serialize(line, PodIndexJson.Default.PodIndexLine));

        Assert.Equal(pods.Values, lines.SelectMany(line => JsonSerializer.Deserialize(line, PodIndexJson.Default.PodIndexLine)!.Pods()));
        Assert.Equal("7", Assert.Single(PodIndexLine.Of(new(pods.Clear(), "7"))).ResourceVersion);
        // A new property needs a place in the lines, and a new format.
        Assert.Equal(8, typeof(PodInfo).GetProperties().Length);
    }

    private static async Task<PeerAgent> StartLeaderAsync(PeerAgents api, TimeProvider time)
    {
        api.Nodes = 5000;
        await api.PutAsync("web-1", "web", "10.244.9.1");
        var leader = api.Start("node-1", null);
        leader.IsSingleton = true;
        await Task.Delay(Settles, time);
        return leader;
    }

    private static PeerAgent StartSuccessor(PeerAgents api, string name, PeerAgent leader)
    {
        var successor = api.Start(name, leader);
        successor.IsNextLeader = true;
        return successor;
    }

    /// <summary>Cuts the successor off, so that the members come from its own index.</summary>
    private static async Task UntilAloneAsync(PeerAgent successor, TimeProvider time, string members)
    {
        await Task.Delay(Settles * 2, time);
        successor.Asks = null;
        successor.Peers.Follow([Web]);
        Assert.Equal(members, successor.Text(Web));
    }

    private static void Delete(PeerAgents api, string pod) => api.State.Delete(BuiltInKinds.Pods, "default", pod, new DeleteOptions(GracePeriodSeconds: 0));
}
