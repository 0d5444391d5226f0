using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds events by name, including those stored in a legacy format or as copies of cluster events.</summary>
public static class EventNames
{
    /// <summary>The search criterion for an event name. A legacy name also matches the events that used to be stored under it.</summary>
    public static EventCriterion Named(string name)
    {
        var renamed = NodeEvents.Catalog.Declarations.Where(e => e.Legacy is not null)
            .Select(e => (e.Name, LegacyName: EventDeclaration.NameOf(e.Legacy!.Manifest), e.Legacy.Discriminator)).ToList();
        return new EventCriterion.Any(
        [
            new EventCriterion.ManifestName(name),
            .. ClusterEvents.Catalog.Declarations.Where(e => e.Name == name).Select(e =>
                new EventCriterion.All(new EventCriterion.ManifestName("cluster-event-observed"),
                    new EventCriterion.PayloadContains($"\"manifest\":\"{e.Manifest}\""))),
            .. renamed.Where(e => e.Name == name)
            .Select(e => new EventCriterion.All(new EventCriterion.ManifestName(e.LegacyName), new EventCriterion.PayloadContains(e.Discriminator))),
            .. renamed.Where(e => e.LegacyName == name).Select(e => new EventCriterion.ManifestName(e.Name)),
        ]);
    }
}
