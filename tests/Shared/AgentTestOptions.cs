using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.TestSetup;

/// <summary>Options of the agent, in which a feature does something only if the test asks for it.</summary>
internal static class AgentTestOptions
{
    private static readonly (string Name, string Value)[] s_off = [("network-policy", "off"), ("log-drops", "off"), ("flow-records", "off")];

    /// <summary>The flows of all installed features.</summary>
    public static FlowPlan NewFlowPlan(params (string Name, string Value)[] flags)
    {
        var errors = new List<string>();
        return AgentFeature.NewFlowPlan(new NodeOptionsParser(Raw(flags), errors).Parse("node") ?? throw new ArgumentException(string.Join('\n', errors)));
    }

    /// <summary>Replaces the options of all features.</summary>
    public static NodeOptions WithFeatures(this NodeOptions options, params (string Name, string Value)[] flags)
    {
        var errors = new List<string>();
        var values = new OptionValues(Raw(flags), errors);
        options = InstalledFeatures.Of<IOptionSource>().Aggregate(options, (read, feature) => feature.ReadOptions(read, values));
        return errors.Count == 0 ? options : throw new ArgumentException(string.Join('\n', errors));
    }

    public static RawOptions Raw(params (string Name, string Value)[] flags) => RawOptions.Merge(
        flags.Concat(s_off).DistinctBy(flag => flag.Name).ToDictionary(), new Dictionary<string, string>(), new Dictionary<string, string>(), "", []);
}
