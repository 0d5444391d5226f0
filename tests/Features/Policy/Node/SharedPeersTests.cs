using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>Agents that let one of them watch all pods.</summary>
[Trait("Feature", "policies")]
public sealed class SharedPeersTests
{
    private static readonly PeerSelector Web = PeerSelector.Parse("pods app=web in namespace default");

    private static readonly PeerSelector Db = PeerSelector.Parse("pods app=db in namespace default");

    [Fact]
    public void Only_the_agent_with_the_singletons_watches_all_pods_and_tells_the_others() => PeerAgents.Run(async (api, _) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        holder.IsSingleton = true;
        member.Asks = holder;
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        Assert.Equal("Pod default/web-1 changed", member.Reasons[^1]);
        await api.PutAsync("web-0", "other", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.2/32");
        member.Peers.Follow([Web, Db]);
        await api.PutAsync("db-0", "db", "10.244.9.3");
        await member.UntilAsync(Db, "10.244.9.3/32");
        Assert.True(holder.Peers.IsWatching);
        Assert.False(member.Peers.IsWatching);
        Assert.DoesNotContain(api.Watchers, w => w == "b");
    });

    [Fact]
    public void A_set_that_the_telling_agent_follows_itself_is_told_without_a_change() => PeerAgents.Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        holder.Peers.Follow([Web]);
        await holder.UntilAsync(Web, "10.244.9.1/32");
        await Task.Delay(TimeSpan.FromSeconds(5), time);
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.9.1/32");
        Assert.False(member.Peers.IsWatching);
    });

    [Fact]
    public void What_was_told_holds_while_the_singletons_move() => PeerAgents.Run(async (api, time) =>
    {
        var (first, second, member) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        first.IsSingleton = true;
        (member.Asks, second.Asks) = (first, first);
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        first.IsSingleton = false;
        first.IsSilent = true;
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        Assert.False(member.Peers.IsWatching);
        second.IsSingleton = true;
        member.Asks = second;
        await Task.Delay(TimeSpan.FromSeconds(30), time);
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        // The new one had only to say what was different.
        Assert.DoesNotContain(member.Lines.Skip(1), l => l.IsFullSet);
    });

    [Fact]
    public void An_agent_that_nobody_tells_watches_all_pods_itself_after_some_seconds() => PeerAgents.Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, holder.IsSilent, member.Asks) = (true, true, holder);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        member.Peers.Follow([Web]);
        await Task.Delay(SharedPeers.FirstResponseTimeout / 2, time);
        Assert.Null(member.Peers.Members(Web));
        await member.UntilAsync(Web, "10.244.9.1/32");
        Assert.True(member.Peers.IsWatching);
        holder.IsSilent = false;
        while (member.Peers.IsWatching)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
    });

    [Fact]
    public void An_agent_that_is_cut_off_watches_all_pods_itself_until_it_is_told_again() => PeerAgents.Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        var cutAt = time.Elapsed;
        (holder.IsSilent, member.IsDisconnected) = (true, true);
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        Assert.True(time.Elapsed - cutAt < SharedPeers.FirstResponseTimeout, $"took {time.Elapsed - cutAt}");
        (holder.IsSilent, member.IsDisconnected) = (false, false);
        while (member.Peers.IsWatching)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        await api.PutAsync("web-2", "web", "10.244.9.3");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32", "10.244.9.3/32");
    });

    [Fact]
    public void An_agent_without_a_seat_is_told_by_a_member_and_adds_its_own_pods() => PeerAgents.Run(async (api, _) =>
    {
        var (holder, member, guest) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        holder.IsSingleton = true;
        (member.Asks, guest.Asks, guest.HasSeat) = (holder, member, false);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        guest.Peers.Follow([Web]);
        member.Peers.Follow([Db]);
        await guest.UntilAsync(Web, "10.244.9.1/32");
        guest.Peers.SetLocalPod(
            new PodInfo("default", "web-9", ImmutableSortedDictionary<string, string>.Empty.Add("app", "web"), [IpAddress.Parse("10.244.3.3")], []));
        await guest.UntilAsync(Web, "10.244.3.3/32", "10.244.9.1/32");
        Assert.False(member.Peers.IsWatching);
    });

    [Fact]
    public void Who_has_the_address_of_a_pod_here_is_not_for_others_to_say() => PeerAgents.Run(async (api, _) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        // To the API it is still this pod's.
        await api.PutAsync("web-0", "web", "10.244.3.3");
        await api.PutAsync("web-1", "web", "10.244.9.1");
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.3.3/32", "10.244.9.1/32");
        member.Peers.SetLocalPod(new PodInfo(
            "default", "job", ImmutableSortedDictionary<string, string>.Empty.Add("app", "job"), [IpAddress.Parse("10.244.3.3")], [])
        {
            Precedence = new AddressPrecedence(IsAttached: true, false, default),
        });
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        Assert.Equal("Pod default/job changed", member.Reasons[^1]);
    });

    [Fact]
    public void A_member_without_sets_of_its_own_relays_to_a_client() => PeerAgents.Run(async (api, _) =>
    {
        var (leader, member, client) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        (leader.IsSingleton, member.Asks, client.Asks, client.HasSeat) = (true, leader, member, false);
        await api.PutAsync("web-0", "web", "10.244.9.1");

        client.Peers.Follow([Web]);

        await client.UntilAsync(Web, "10.244.9.1/32");
        Assert.Equal(["a"], api.Watchers.Distinct());
    });

    [Fact]
    public void A_new_set_of_one_client_interrupts_no_other_and_is_requested_alone() => PeerAgents.Run(async (api, _) =>
    {
        var (leader, member) = (api.Start("a", null), api.Start("b", null));
        (leader.IsSingleton, member.Asks) = (true, leader);
        var clients = Enumerable.Range(0, 50).Select(n => api.Start($"client-{n}", member)).ToArray();
        foreach (var (n, client) in clients.Index())
        {
            client.HasSeat = false;
            client.Peers.Follow([SetOf(n)]);
            await client.UntilAsync(SetOf(n));
        }
        Assert.InRange(member.Requested.Sum(), 50, 500);
        member.Requested.Clear();

        clients[0].Peers.Follow([SetOf(0), Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");

        await clients[0].UntilAsync(Web, "10.244.9.1/32");
        Assert.InRange(Assert.Single(member.Requested), 1, 7);
        Assert.All(clients.Skip(1), client => Assert.Single(client.Requested));

        static PeerSelector SetOf(int number) => PeerSelector.Parse($"pods app=app-{number} in namespace default");
    });

    [Fact]
    public void In_a_large_cluster_the_successor_watches_in_advance_and_nobody_else_lists_pods_during_a_failover() => PeerAgents.Run(async (api, time) =>
    {
        api.Nodes = 5000;
        var (leader, successor, member) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        (leader.IsSingleton, successor.IsNextLeader, successor.Asks, member.Asks) = (true, true, leader, leader);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await api.PutAsync("db-0", "db", "10.244.9.2");
        successor.Peers.Follow([Web]);
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.9.1/32");
        await Task.Delay(TimeSpan.FromSeconds(5), time);
        api.Watchers.Clear();

        (leader.IsSilent, member.IsDisconnected) = (true, true);
        member.Peers.Follow([Web, Db]);
        await Task.Delay(TimeSpan.FromSeconds(45), time);
        (successor.IsSingleton, member.Asks, member.IsDisconnected) = (true, successor, false);

        await member.UntilAsync(Db, "10.244.9.2/32");
        Assert.Empty(api.Watchers);
    });
}
