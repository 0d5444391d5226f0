using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>Declares a feature's events for the catalogs, event queries, timelines and redaction.</summary>
public abstract class FeatureEvents : IContribution
{
    /// <summary>KIND in the name of the feature's per-node event stream, <c>KIND/NODE</c>; null if it has none.</summary>
    public virtual string? StreamKind => null;

    /// <summary>The stage under which <c>fabric timeline</c> shows its <see cref="IPodEvent"/>s; null if an ADD does not wait for them.</summary>
    public virtual string? TimelineStage => null;

    /// <summary>The catalog of the feature's separate journal; null if it has none.</summary>
    public virtual EventCatalog? SeparateCatalog => null;

    /// <summary>The manifests and JSON formats of the feature's snapshots, other than its part of the node's state.</summary>
    public virtual IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots => [];

    /// <summary>The prefix of the feature's stream name in the node's journal.</summary>
    public string StreamPrefix => $"observed/{StreamKind}/";

    public virtual void AddNodeEvents(EventCatalog.Builder events)
    {
    }

    public virtual void AddClusterEvents(EventCatalog.Builder events)
    {
    }
}

/// <summary>A feature's event that names pods, so that <c>fabric events NAME</c> finds it.</summary>
public interface IPodEvent : IEvent
{
    /// <param name="pod">NAMESPACE/NAME.</param>
    bool IsAbout(string pod);
}
