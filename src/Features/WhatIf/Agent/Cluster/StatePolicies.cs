using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Evaluates the policies of a <see cref="ClusterState"/>. Not thread-safe.</summary>
internal sealed class StatePolicies
{
    private readonly ObjectSet _objects;
    private readonly Func<IpAddress, Pod?> _podAt;
    private End _peer;

    public StatePolicies(CompiledPolicies compiled, ObjectSet objects, Func<IpAddress, Pod?> podAt)
    {
        (Compiled, _objects, _podAt) = (compiled, objects, podAt);
        Evaluator = new PolicyEvaluator(compiled.State) { MembersAt = MembersAt };
    }

    public CompiledPolicies Compiled { get; }

    public PolicyEvaluator Evaluator { get; }

    public static PolicyPeer PeerAt(IpAddress address, PortRange? port = null) => new(new Cidr(address, address.Width), port);

    /// <summary>The verdict at one end of a connection; null if no policy selects that end.</summary>
    public PolicyVerdict? Evaluate(End subject, PolicyDirection direction, End peer, ConnectionTuple connection, NetworkName? network)
    {
        if (Compiled.Of(subject.PolicyPod, network) is not { } policies)
            return null;
        _peer = peer;
        return Evaluator.Evaluate(policies with { Name = subject.Pod!.Info.Name }, direction, connection);
    }

    /// <summary>Whether a pod's policies allow a connection, and the rule that decides. It is faster, because it does not explain.</summary>
    public (bool IsAllowed, PolicyRule? Rule) Decide(PodPolicies? policies, PolicyDirection direction, End peer, ConnectionTuple connection)
    {
        if (policies is null)
            return (true, null);
        _peer = peer;
        var (outcome, rule) = Evaluator.Decide(policies, direction, connection);
        return (outcome is PolicyOutcome.Accepted or PolicyOutcome.NotSelected, rule);
    }

    private IEnumerable<PolicyPeer>? MembersAt(string set, IpAddress address)
    {
        if (!Compiled.PodSelectors.TryGetValue(set, out var selector))
            return null;
        var pod = address == _peer.Address ? _peer.PolicyPod : _podAt(address);
        if (pod is null || !_objects.Selects(selector.Scope, pod))
            return [];
        // A pod stands for others of its workload, so it may not have the connection's address.
        var networks = selector.Attachments.IsEmpty ? pod.Info.Networks
            : pod.Info.Networks.SetItems(pod.Info.Networks.Keys.Select(name => KeyValuePair.Create(name, ImmutableArray.Create(address))));
        return selector.PeersOf(pod.Info with { Addresses = [address], Networks = networks });
    }
}
