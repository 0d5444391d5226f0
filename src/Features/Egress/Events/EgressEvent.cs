using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>The stream <c>egress/CLUSTER</c>: the objects that give pods a fixed address to the outside, and whose pods these are.</summary>
public abstract record EgressEvent : IEvent
{
    private EgressEvent()
    {
    }

    public abstract string Describe();

    /// <summary>An object is new, or selects other pods.</summary>
    /// <param name="Uid">Another object of the same name has another one, and another number.</param>
    /// <param name="Pods">Whom it selects, as sets of policies are written: <c>pods app=web in namespaces team=a</c>.</param>
    /// <param name="Since">When it got its number. Of two objects that select a pod, the earlier one counts.</param>
    public sealed record EgressSet(EgressNumber Number, [property: Redact(Sensitive.Identifier)] string Name, [property: Redact(Sensitive.Uid)] string Uid,
        [property: Redact(Sensitive.Selector)] string Pods, DateTimeOffset Since) : EgressEvent
    {
        public override string Describe() => $"EgressAddress {Name} has number {Number} and selects {Pods}";
    }

    /// <summary>
    /// The object's pods leave the cluster under their nodes' addresses again. Its number rests, because packets that carry it may still be on their way.
    /// </summary>
    public sealed record EgressRemoved(EgressNumber Number, [property: Redact(Sensitive.Identifier)] string Name, string Reason, DateTimeOffset At)
        : EgressEvent
    {
        public override string Describe() => $"EgressAddress {Name} no longer selects pods: {Reason}";
    }

    /// <summary>Any object may be given these numbers now.</summary>
    public sealed record EgressNumbersRested(ImmutableArray<EgressNumber> Numbers) : EgressEvent
    {
        public override string Describe() => $"egress numbers {string.Join(", ", Numbers)} left quarantine";
    }
}
