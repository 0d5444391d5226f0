using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The OpenFlow tables that a feature adds to the pipeline. Every program that traces packets needs their names.</summary>
public interface IFeatureTables : IContribution
{
    IEnumerable<FeatureTable> Tables { get; }
}

/// <summary>An OpenFlow table of a feature.</summary>
/// <param name="Name">The name that traces show.</param>
/// <param name="IsMonitored">
/// Whether a change that the agent did not make starts an audit of the flows. Turn it off if Open vSwitch learns flows there from clients' traffic.
/// </param>
public sealed record FeatureTable(PipelineTable Number, string Name, bool IsMonitored = true)
{
    /// <summary>The tables of all installed features.</summary>
    public static IEnumerable<FeatureTable> All => InstalledFeatures.Of<IFeatureTables>().SelectMany(feature => feature.Tables);
}
