using Akka.Actor;

namespace Fabric.Actors;

/// <summary>Maps actors to their entities for the Akka.Persistence plugins, which Akka instantiates itself.</summary>
internal sealed class HostExtension : ExtensionIdProvider<HostExtension>, IExtension
{
    // For lookups only. Enumerating it would depend on hash order, which is not deterministic.
    private readonly Dictionary<IActorRef, EntitySlot> _slots = [];

    public static HostExtension Of(ActorSystem system) => system.GetExtension<HostExtension>();

    public override HostExtension CreateExtension(ExtendedActorSystem system) => this;

    /// <returns>Null if the actor has stopped.</returns>
    public EntitySlot? SlotOf(IActorRef actor) => _slots.GetValueOrDefault(actor);

    public void Register(IActorRef actor, EntitySlot slot) => _slots.Add(actor, slot);

    public void Unregister(IActorRef actor) => _slots.Remove(actor);
}
