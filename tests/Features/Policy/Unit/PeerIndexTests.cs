using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class PeerIndexTests
{
    private static readonly PeerSelector Web = PeerSelector.Parse("pods app=web in namespace shop");
    private static readonly PeerSelector TeamA = PeerSelector.Parse("pods in namespaces team=a");
    private static readonly PeerSelector NotTeamA = PeerSelector.Parse("pods in namespaces team!=a");
    private static readonly PeerSelector Http = PeerSelector.Parse("port http/tcp of pods");
    private static readonly PeerSelector ZoneA = PeerSelector.Parse("nodes zone=a");

    private readonly PeerIndex _index = new();

    public PeerIndexTests()
    {
        _index.SetNamespace("shop", Labels("team=a"));
        _index.SetPod(PodOf("shop/web", "app=web", "10.0.0.1,fd00::1", "http=tcp/8080"));
        _index.SetPod(PodOf("shop/db", "app=db", "10.0.0.2"));
        _index.SetPod(PodOf("jobs/cron", "app=web", "10.0.0.3"));
        _index.SetNode("a", Labels("zone=a"), [IpAddress.Parse("192.0.2.1")]);
        foreach (var selector in new[] { Web, TeamA, NotTeamA, Http, ZoneA })
            _index.Follow(selector);
    }

    [Fact]
    public void Members_are_addresses_and_named_ports()
    {
        AssertMembers(Web, "10.0.0.1/32", "fd00::1/128");
        AssertMembers(TeamA, "10.0.0.1/32", "10.0.0.2/32", "fd00::1/128");
        AssertMembers(NotTeamA, "10.0.0.3/32");
        AssertMembers(Http, "10.0.0.1/32 tcp/8080", "fd00::1/128 tcp/8080");
        AssertMembers(ZoneA, "192.0.2.1/32");
        AssertMembers(PeerSelector.Parse("pods app in (db,x)"), "10.0.0.2/32");
    }

    [Fact]
    public void A_label_change_in_one_pod_leaves_all_other_sets_untouched()
    {
        var others = new[] { TeamA, NotTeamA, Http, ZoneA }.Select(_index.Members).ToList();
        _index.SetPod(PodOf("shop/web", "app=old", "10.0.0.1,fd00::1", "http=tcp/8080"));
        AssertMembers(Web);
        AssertChanged(Web);
        Assert.All(new[] { TeamA, NotTeamA, Http, ZoneA }.Select(_index.Members).Zip(others), pair => Assert.Same(pair.Second, pair.First));
        AssertChanged();
    }

    [Fact]
    public void A_namespaces_labels_move_its_pods()
    {
        _index.SetNamespace("jobs", Labels("team=a"));
        AssertChanged(TeamA, NotTeamA);
        AssertMembers(NotTeamA);
        _index.RemoveNamespace("shop");
        AssertMembers(TeamA, "10.0.0.3/32");
        AssertMembers(NotTeamA, "10.0.0.1/32", "10.0.0.2/32", "fd00::1/128");
    }

    [Fact]
    public void Nodes_come_change_and_go()
    {
        _index.SetNode("b", Labels("zone=a"), [IpAddress.Parse("192.0.2.2")]);
        AssertMembers(ZoneA, "192.0.2.1/32", "192.0.2.2/32");
        _index.SetNode("a", Labels("zone=b"), [IpAddress.Parse("192.0.2.1")]);
        AssertMembers(ZoneA, "192.0.2.2/32");
        _index.RemoveNode("b");
        AssertMembers(ZoneA);
        AssertChanged(ZoneA);
    }

    [Fact]
    public void An_address_stays_while_another_pod_has_it()
    {
        _index.SetPod(PodOf("shop/web-2", "app=web", "10.0.0.1"));
        AssertChanged();
        _index.RemovePod("shop", "web");
        AssertMembers(Web, "10.0.0.1/32");
        _index.RemovePod("shop", "web-2");
        AssertMembers(Web);
    }

    [Fact]
    public void An_address_that_two_pods_name_is_the_one_s_that_has_it_now()
    {
        var began = DateTimeOffset.UnixEpoch;
        var (old, @new) = (PodOf("shop/old", "app=web", "10.0.0.7,10.0.0.8"), PodOf("shop/new", "app=db", "10.0.0.7"));
        // The old one's object stays, as finalizers or a long end make it.
        _index.SetPod(old with { Precedence = new AddressPrecedence(false, IsTerminating: true, began.AddHours(1)) });
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.7/32", "10.0.0.8/32", "fd00::1/128");
        _index.TakeChanged();
        _index.SetPod(@new with { Precedence = new AddressPrecedence(false, false, began) });
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.8/32", "fd00::1/128");
        AssertChanged(Web);
        // Neither is being deleted: the later one has it.
        _index.SetPod(old with { Precedence = new AddressPrecedence(false, false, began.AddHours(1)) });
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.7/32", "10.0.0.8/32", "fd00::1/128");
        // The node itself says who.
        _index.SetPod(@new with { Precedence = new AddressPrecedence(IsAttached: true, false, began) });
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.8/32", "fd00::1/128");
        _index.SetPod(old with { Addresses = [IpAddress.Parse("10.0.0.8")] });
        _index.RemovePod("shop", "new");
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.8/32", "fd00::1/128");
        _index.SetPod(old);
        AssertMembers(Web, "10.0.0.1/32", "10.0.0.7/32", "10.0.0.8/32", "fd00::1/128");
    }

    [Fact]
    public void A_finished_pod_is_in_no_set()
    {
        _index.SetPod(PodOf("shop/web", "app=web", "", "http=tcp/8080"));
        AssertMembers(Web);
        AssertMembers(Http);
        AssertMembers(TeamA, "10.0.0.2/32");
    }

    [Fact]
    public void A_set_is_followed_until_the_last_follower_leaves()
    {
        _index.Follow(Web);
        _index.Unfollow(Web);
        _index.RemovePod("shop", "web");
        AssertChanged(TeamA, Http, Web);
        _index.Unfollow(Web);
        _index.Unfollow(Web);
        _index.SetPod(PodOf("shop/web", "app=web", "10.0.0.9"));
        AssertChanged(TeamA);
        AssertMembers(Web, "10.0.0.9/32");
    }

    private void AssertMembers(PeerSelector selector, params string[] members) =>
        Assert.Equal(members.Select(m => PolicyPeer.Parse(m)).ToImmutableSortedSet(), _index.Members(selector));

    private void AssertChanged(params PeerSelector[] selectors) => Assert.Equal(selectors.Order(), _index.TakeChanged());
}
