using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>The stream <c>egress/CLUSTER</c>: the EgressAddress objects, and the pods that they select.</summary>
/// <remarks>Each EgressAddress gets a cluster-wide number, which its pods' egress packets carry in the tunnel key.</remarks>
public abstract record EgressEvent : IEvent
{
    private EgressEvent()
    {
    }

    public abstract string Describe();

    /// <summary>An EgressAddress was created, or its selectors changed.</summary>
    /// <param name="Uid">Distinguishes objects with the same name, which also get different numbers.</param>
    /// <param name="Pods">The selected pods, in the format of a policy's pod set: <c>pods app=web in namespaces team=a</c>.</param>
    /// <param name="Since">When it got its number. If two objects select a pod, the older one wins.</param>
    public sealed record EgressSet(EgressNumber Number, [property: Redact(Sensitive.Name)] string Name, [property: Redact(Sensitive.Uid)] string Uid,
        [property: Redact(Sensitive.Selector)] string Pods, DateTimeOffset Since) : EgressEvent
    {
        public override string Describe() => $"EgressAddress {Name} has number {Number} and selects {Pods}";
    }

    /// <summary>The object's pods use their nodes' addresses again. Its number is quarantined, because packets that carry it may still be in flight.</summary>
    public sealed record EgressRemoved(EgressNumber Number, [property: Redact(Sensitive.Name)] string Name, string Reason, DateTimeOffset At)
        : EgressEvent
    {
        public override string Describe() => $"EgressAddress {Name} no longer selects pods: {Reason}";
    }

    /// <summary>These numbers have left quarantine, and are free for any object.</summary>
    public sealed record EgressQuarantineEnded(ImmutableArray<EgressNumber> Numbers) : EgressEvent
    {
        public override string Describe() => $"egress numbers {string.Join(", ", Numbers)} left quarantine";
    }
}
