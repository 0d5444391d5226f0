using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds the feature events that a CNI ADD waits for, such as policy updates.</summary>
internal static class PodEventSearch
{
    private static IEnumerable<FeatureEvents> Features => InstalledFeatures.Of<FeatureEvents>().Where(feature => feature.TimelineStage is not null);

    /// <summary>A substring search that may give false positives: check them with <see cref="IPodEvent.IsAbout"/>.</summary>
    public static EventCriterion Mentioning(string podName) => new EventCriterion.All(
        new EventCriterion.Any([.. Features.Select(feature => new EventCriterion.InStreamsWithPrefix(feature.StreamPrefix))]),
            new EventCriterion.PayloadContains(podName));

    /// <summary>The stage under which <c>fabric timeline</c> shows the event; null if no ADD waits for its feature.</summary>
    public static string? StageOf(IEvent e) => Features.FirstOrDefault(feature => feature.StreamKind == (e as IObservedEvent)?.Source.Kind)?.TimelineStage;
}
