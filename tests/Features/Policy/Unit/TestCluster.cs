using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Tests;

/// <summary>A cluster whose pods are all on one node, and whose connections are judged by the state that its policies lead to.</summary>
internal sealed class TestCluster(int? namespaceBudget = null)
{
    private readonly SortedDictionary<string, PodInfo> _pods = new(StringComparer.Ordinal);
    private readonly List<PeerNode> _nodes = [];
    private ImmutableArray<Cidr> _podNetwork = [];
    private long _sequenceNr;

    public NodePolicies Policies { get; } = new(namespaceBudget);

    public PeerIndex Peers { get; } = new();

    public PolicyState State { get; private set; } = PolicyState.Empty;

    /// <summary>The last change of the state.</summary>
    public PoliciesChanged Change { get; private set; } = new("nothing yet", [], [], [], [], [], []);

    public static PolicyDefinition NetworkPolicy(string name, string spec) => PolicyReader.Read(
        new NetworkPolicyObject(Meta(name), Json(spec)));

    public static PolicyDefinition ClusterPolicy(string name, string spec) => PolicyReader.Read(
        new ClusterNetworkPolicyObject(new ObjectMeta(name), Json(spec)));

    public static PolicyDefinition MultiPolicy(string name, string attachments, string spec) => PolicyReader.Read(
        new MultiNetworkPolicyObject(Meta(name) with { Annotations = Labels($"{PolicyReader.PolicyFor}={attachments.Replace(',', ';')}") }, Json(spec)));

    /// <param name="name"><c>namespace/name</c> for a TrafficPolicy, or only a name for a ClusterTrafficPolicy.</param>
    public static PolicyDefinition TrafficPolicy(string name, string spec) => name.Contains('/', StringComparison.Ordinal)
        ? PolicyReader.Read(new TrafficPolicyObject(Meta(name), Json(spec)))
        : PolicyReader.Read(new ClusterTrafficPolicyObject(new ObjectMeta(name), Json(spec)));

    /// <param name="labels"><c>a=x,b=y</c>; a semicolon in a value is a comma.</param>
    public static ImmutableSortedDictionary<string, string> Labels(string labels) => labels.Split(',', StringSplitOptions.RemoveEmptyEntries)
        .Select(label => label.Split('=', 2)).ToImmutableSortedDictionary(label => label[0], label => label[1].Replace(';', ','));

    /// <param name="name"><c>namespace/name</c>.</param>
    /// <param name="addresses">Separated by commas.</param>
    /// <param name="ports"><c>http=tcp/8080,dns=udp/53</c>.</param>
    public static PodInfo PodOf(string name, string labels, string addresses, string ports = "") => new(
        name.Split('/')[0],
        name.Split('/')[1],
        Labels(labels),
        [.. addresses.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(a => IpAddress.Parse(a))],
        [.. ports.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(p => new NamedPort(p.Split('=')[0], PortRange.Parse(p.Split('=')[1])))]);

    public TestCluster Namespace(string name, string labels)
    {
        Policies.SetNamespace(name, Labels(labels));
        Peers.SetNamespace(name, Labels(labels));
        return this;
    }

    /// <inheritdoc cref="PodOf"/>
    public TestCluster Pod(string name, string labels, string addresses, string ports = "") => Pod(PodOf(name, labels, addresses, ports));

    public TestCluster Pod(PodInfo pod)
    {
        _pods[$"{pod.Namespace}/{pod.Name}"] = pod;
        Policies.SetPod(pod);
        Peers.SetPod(pod);
        return this;
    }

    public TestCluster Node(string name, string labels, string address)
    {
        Peers.SetNode(name, Labels(labels), [IpAddress.Parse(address)]);
        return this;
    }

    /// <summary>A node as rules mean it.</summary>
    /// <param name="addresses">Its own, separated by commas.</param>
    /// <param name="blocks">Those of its pods.</param>
    public TestCluster Node(string addresses, string blocks)
    {
        var podCidrs = blocks.Split(',').Select(b => Cidr.Parse(b)).ToArray();
        _nodes.Add(new PeerNode(
            [.. addresses.Split(',').Select(a => IpAddress.Parse(a))], [.. podCidrs.Select(c => c.At(2))], [.. podCidrs.Select(c => c.At(1))]));
        Policies.SetNodes([.. _nodes], _podNetwork);
        return this;
    }

    /// <summary>Sets the ranges of all pods, which the peer <c>outside</c> needs.</summary>
    public TestCluster PodNetwork(params string[] cidrs)
    {
        _podNetwork = [.. cidrs.Select(cidr => Cidr.Parse(cidr))];
        Policies.SetNodes([.. _nodes], _podNetwork);
        return this;
    }

    public TestCluster ApiServer(params string[] addresses)
    {
        Peers.SetApiServers(ApiServerService.Name, [.. addresses.Select(a => IpAddress.Parse(a))]);
        return this;
    }

    /// <summary>Sets the service account of a pod that was added before.</summary>
    public TestCluster ServiceAccount(string pod, string name) => Pod(_pods[pod] with { Labels = _pods[pod].Labels.SetItem(PodInfo.ServiceAccountKey, name) });

    public TestCluster Policy(PolicyDefinition policy)
    {
        Assert.Empty(policy.Problems);
        Policies.Set(policy);
        return this;
    }

    /// <summary>A policy that may have problems.</summary>
    public TestCluster Flawed(PolicyDefinition policy, string field)
    {
        Assert.Equal(field, Assert.Single(policy.Problems).Field);
        Policies.Set(policy);
        return this;
    }

    /// <summary>Brings the state up to date, as an agent does.</summary>
    public TestCluster Settle()
    {
        foreach (var selector in Policies.FollowedSelectors)
            Policies.SetMembers(selector, Peers.Members(selector));
        Change = Policies.ChangeFrom(State, "a test");
        State = State.Apply(++_sequenceNr, Change);
        Assert.True(Policies.ChangeFrom(State, "a test").IsEmpty, "what was journalled is to be journalled again");
        return this;
    }

    /// <summary>Whether a connection may begin.</summary>
    /// <param name="from">A pod, or an address outside the cluster.</param>
    /// <param name="to">As <paramref name="from"/>.</param>
    /// <param name="port">The protocol and the destination's port, or the ICMP type: <c>tcp/80</c>, <c>icmp/8</c>.</param>
    public bool Allows(string from, string to, string port, NetworkName? network = null)
    {
        Settle();
        var (source, destination) = (AddressOf(from, network), AddressOf(to, network));
        return Allows(PolicyDirection.Egress, from, destination, PortRange.Parse(port), network)
            && Allows(PolicyDirection.Ingress, to, source, PortRange.Parse(port), network);
    }

    private static ObjectMeta Meta(string name) => new(name.Split('/')[1], name.Split('/')[0]);

    private static JsonElement Json(string spec) => JsonDocument.Parse(spec).RootElement;

    private IpAddress AddressOf(string name, NetworkName? network)
    {
        if (!_pods.TryGetValue(name, out var pod))
            return IpAddress.Parse(name);
        return network is null ? pod.Addresses[0] : pod.Networks.Values.First()[0];
    }

    /// <summary>The pod's tiers one after the other, as ADR 17 and the API's description have them.</summary>
    private bool Allows(PolicyDirection direction, string name, IpAddress other, PortRange port, NetworkName? network)
    {
        var key = network is null ? name : $"{name}@{network}";
        if (!State.Pods.TryGetValue(key, out var pod))
            return true;
        if (pod.AwaitsPolicies)
            return false;
        var matching = pod.Rules.Select(applied => (Rule: State.Rules[applied.Rule], applied.Port))
            .Where(r => r.Rule.Direction == direction && Matches(r.Rule, r.Port, other, port)).OrderBy(r => r.Rule.Order).Select(r => r.Rule).ToList();
        var admin = matching.Find(r => r.Tier == PolicyTier.Admin);
        if (admin is { Action: not PolicyAction.Pass })
            return admin.Action == PolicyAction.Accept;
        if (matching.FindAll(r => r.Tier == PolicyTier.NetworkPolicy) is [_, ..] rules)
            return rules.TrueForAll(r => r.Action == PolicyAction.Accept);
        if (direction == PolicyDirection.Ingress ? pod.IsIngressIsolated : pod.IsEgressIsolated)
            return false;
        return matching.Find(r => r.Tier == PolicyTier.Baseline) is not { Action: PolicyAction.Deny };
    }

    private bool Matches(PolicyRule rule, PortRange? ownPort, IpAddress other, PortRange port)
    {
        var isIngress = rule.Direction == PolicyDirection.Ingress;
        if (rule.HasNamedPorts ? isIngress && ownPort != port : rule.Ports is { } ports && !ports.Any(p => p.Contains(port.Protocol, port.First)))
            return false;
        return rule.Peers is not { } sets
            || sets.Any(set => Has(set) && !(OutsideSets.IsOutside(set) && Has(OutsideSets.Nodes)));

        bool Has(string set) => State.Sets[set].Any(peer => !peer.IsException && peer.Block.Contains(other) && (peer.Port is null || peer.Port == port)
            && !State.Sets[set].Any(except => except.IsException && except.Block.Contains(other) && except.Block.PrefixLength > peer.Block.PrefixLength));
    }
}
