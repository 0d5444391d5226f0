using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Tests;

/// <summary>However a node came to its objects, its state is the same.</summary>
[Trait("Feature", "policies")]
public sealed class IncrementalTests
{
    private readonly RandomObjects _random = new(new Random(4711));
    private readonly Dictionary<PolicyRef, PolicyDefinition> _policies = [];
    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _namespaces = [];
    private readonly Dictionary<(string, string), PodInfo?> _pods = [];
    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _nodes = [];
    private readonly Dictionary<string, NetworkName> _attachments = [];
    private readonly NodePolicies _node = new();
    private readonly PeerIndex _peers = new();

    [Fact]
    public void Ten_thousand_changes_lead_to_the_same_state_as_its_objects_at_once()
    {
        var pool = Enumerable.Range(0, 400).Select(_ => _random.Policy()).ToList();
        Assert.All(pool, policy => Assert.All(policy.Problems, p => Assert.EndsWith("protocols", p.Field, StringComparison.Ordinal)));
        var state = PolicyState.Empty;
        var (mostRules, mostPods) = (0, 0);
        for (var change = 1; change <= (TestTier.IsQuick ? 2_000 : 10_000); change++)
        {
            Change(pool);
            Tell(_node, _peers);
            // An agent need not journal every change by itself.
            if (_random.Chance(20))
                continue;
            state = state.Apply(change, _node.ChangeFrom(state, "a change"));
            if (change % 4 != 0)
                continue;

            var (fresh, peers) = FromScratch();
            var restart = fresh.ChangeFrom(state, "a restart");
            Assert.True(restart.IsEmpty, $"after change {change} a restarted agent finds another state: {JsonSerializer.Serialize(restart, PolicyJson.Default.PoliciesChanged)}");
            var expected = PolicyState.Empty.Apply(change, fresh.ChangeFrom(PolicyState.Empty, "from scratch"));
            Assert.Equal(Text(expected), Text(state));
            Assert.All(_node.FollowedSelectors, selector => Assert.Equal(peers.Members(selector), _peers.Members(selector)));
            (mostRules, mostPods) = (Math.Max(mostRules, state.Rules.Count), Math.Max(mostPods, state.Pods.Count));
        }
        Assert.True(mostRules > 20 && mostPods > 10, $"the changes never led to more than {mostRules} rules and {mostPods} pods");
    }

    private void Change(List<PolicyDefinition> pool)
    {
        var (ns, attachment) = (_random.Namespace(), _random.Attachment());
        var pod = _random.Pod();
        if (_random.Chance(40))
            SetPod(pod);
        else if (_random.Chance(30))
            Set(_random.One(pool));
        else if (_random.Chance(30) && _policies.Count > 0)
            RemovePolicy(_random.One([.. _policies.Keys]));
        else if (_random.Chance(30))
            SetNamespace(ns, _random.Labels());
        else if (_random.Chance(20))
            RemoveNamespace(ns);
        else if (_random.Chance(30))
            Close(pod);
        else if (_random.Chance(40))
            RemovePod(pod);
        else if (_random.Chance(50))
            SetNode(_random.One(["m", "n"]), _random.Labels());
        else
            SetAttachment(attachment, _random.Chance(70) ? new NetworkName(_random.One(["red", "blue"])) : null);
    }

    private void SetPod(PodInfo pod)
    {
        _pods[(pod.Namespace, pod.Name)] = pod;
        _node.SetPod(pod);
        _peers.SetPod(pod);
    }

    private void RemovePod(PodInfo pod)
    {
        _pods.Remove((pod.Namespace, pod.Name));
        _node.RemovePod(pod.Namespace, pod.Name);
        _peers.RemovePod(pod.Namespace, pod.Name);
    }

    private void Close(PodInfo pod)
    {
        _pods[(pod.Namespace, pod.Name)] = null;
        _node.ClosePod(pod.Namespace, pod.Name);
        _peers.RemovePod(pod.Namespace, pod.Name);
    }

    private void Set(PolicyDefinition policy)
    {
        _policies[policy.Ref] = policy;
        _node.Set(policy);
    }

    private void RemovePolicy(PolicyRef policy)
    {
        _policies.Remove(policy);
        _node.Remove(policy);
    }

    private void SetNamespace(string name, ImmutableSortedDictionary<string, string> labels)
    {
        _namespaces[name] = labels;
        _node.SetNamespace(name, labels);
        _peers.SetNamespace(name, labels);
    }

    private void RemoveNamespace(string name)
    {
        _namespaces.Remove(name);
        _node.RemoveNamespace(name);
        _peers.RemoveNamespace(name);
    }

    private void SetNode(string name, ImmutableSortedDictionary<string, string> labels)
    {
        _nodes[name] = labels;
        _peers.SetNode(name, labels, [IpAddress.Parse(name == "m" ? "192.0.2.1" : "192.0.2.2")]);
    }

    private void SetAttachment(string attachment, NetworkName? network)
    {
        if (network is { } known)
            _attachments[attachment] = known;
        else
            _attachments.Remove(attachment);
        _node.SetAttachmentNetwork(attachment, network);
    }

    private (NodePolicies Node, PeerIndex Peers) FromScratch()
    {
        var (node, peers) = (new NodePolicies(), new PeerIndex());
        foreach (var pod in _pods)
        {
            if (pod.Value is null)
                node.ClosePod(pod.Key.Item1, pod.Key.Item2);
            else
                node.SetPod(pod.Value);
            if (pod.Value is not null)
                peers.SetPod(pod.Value);
        }
        foreach (var (name, labels) in _namespaces)
        {
            node.SetNamespace(name, labels);
            peers.SetNamespace(name, labels);
        }
        foreach (var (name, labels) in _nodes)
            peers.SetNode(name, labels, [IpAddress.Parse(name == "m" ? "192.0.2.1" : "192.0.2.2")]);
        foreach (var policy in _policies.Values.Reverse())
            node.Set(policy);
        foreach (var (attachment, network) in _attachments)
            node.SetAttachmentNetwork(attachment, network);
        Tell(node, peers);
        return (node, peers);
    }

    /// <summary>As between agents: what is followed is told when it begins to be, and when it changes.</summary>
    private static void Tell(NodePolicies node, PeerIndex peers)
    {
        foreach (var selector in node.PendingSelectors)
        {
            peers.Follow(selector);
            node.SetMembers(selector, peers.Members(selector));
        }
        foreach (var selector in peers.TakeChanged())
            node.SetMembers(selector, peers.Members(selector));
    }

    /// <summary>The state with rules' names in place of their ids.</summary>
    private static string Text(PolicyState state)
    {
        var names = state.Rules.ToDictionary(r => r.Key, r => $"{r.Value}{r.Value.Network}{r.Value.HasNamedPorts}");
        Assert.Equal(names.Count, names.Values.Distinct().Count());
        var rules = state.Rules.Values.Select(r => $"{names[r.Id]}: {r.Direction} {r.Tier} {r.Order} {r.Action} "
            + $"{(r.Peers is { } peers ? string.Join(" | ", peers) : "all")} to {(r.Ports is { } ports ? string.Join(' ', ports) : "all")}");
        var sets = state.Sets.Select(set => $"{set.Key}: {string.Join(' ', set.Value)}");
        var pods = state.Pods.Values.Select(pod => $"{pod.Key}: {pod.AwaitsPolicies} {pod.IsIngressIsolated} {pod.IsEgressIsolated} "
            + string.Join(' ', pod.Rules.Select(r => $"{names[r.Rule]} {r.Port}").Order(StringComparer.Ordinal)));
        return string.Join('\n', rules.Order(StringComparer.Ordinal).Concat(sets).Concat(pods));
    }
}
