using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>Contributes options of the agent.</summary>
public interface IOptionSource : IContribution
{
    /// <summary>The feature's options. Scripts depend on their names and defaults.</summary>
    IEnumerable<OptionSpec> Options { get; }

    /// <summary>Adds the feature's options with <see cref="NodeOptions.With{T}"/>, and reports invalid values.</summary>
    NodeOptions ReadOptions(NodeOptions options, OptionValues values);

    /// <summary>Reports combinations that can't work. All features have read their options by then.</summary>
    void CheckOptions(NodeOptions options, OptionValues values);
}
