using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Agent.Options;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The settings of k-vswitch, a CNI plugin that Fabric can replace, keyed by k-vswitch's names for them.</summary>
/// <param name="Source">The origin of the settings, for messages.</param>
/// <param name="IsPerNode">Whether they are one node's. A conflict with an explicit option is then no error, because it cuts off only that node.</param>
public sealed record VSwitchSettings(
    string Source, [property: JsonPropertyName("IsOfOneNode")] bool IsPerNode, ImmutableSortedDictionary<string, string> Values)
{
    private static readonly (string Key, string Option)[] s_options =
        [("clusterCIDR", "cluster-cidr"), ("serviceCIDR", "service-cidr"), ("overlayType", "overlay")];

    /// <summary>Whether the settings can fill in an unset option, rather than only confirm the options.</summary>
    public static bool HasUnsetOptions(RawOptions raw) => s_options.Any(o => raw.IsDefault(o.Option));

    /// <summary>Fills each unset option with k-vswitch's value, and reports conflicts between options and settings.</summary>
    /// <returns>The options that were set.</returns>
    public static IReadOnlyList<string> ApplyTo(RawOptions raw, IEnumerable<VSwitchSettings> settings, ICollection<string> errors)
    {
        var added = new List<string>();
        foreach (var (key, option) in s_options)
        {
            var isGiven = !raw.IsDefault(option);
            foreach (var (source, isPerNode, values) in settings)
            {
                if (!values.TryGetValue(key, out var value) || value.Length == 0 || isGiven && isPerNode)
                    continue;
                if (raw.IsDefault(option))
                {
                    raw.Set(option, value, $"{key} in {source}");
                    added.Add(option);
                }
                else if (!IsCompatible(option, raw.Text(option)!, value))
                {
                    errors.Add($"{raw.Source(option)} is '{raw.Text(option)}', but {key} in {source} is '{value}': "
                        + $"nodes with k-vswitch and nodes with Fabric need the same value; correct the one that is wrong, or omit {option}");
                }
            }
        }
        return added;
    }

    /// <summary>Whether an option agrees with k-vswitch's value. The agent's CIDRs may be wider, and have a second IP family.</summary>
    private static bool IsCompatible(string option, string agentValue, string vswitchValue) => option == "overlay"
        ? agentValue == vswitchValue
        : Cidr.TryParse(vswitchValue, CultureInfo.InvariantCulture, out var cidr) && agentValue.Split(',', StringSplitOptions.TrimEntries).Any(
            o => Cidr.TryParse(o, CultureInfo.InvariantCulture, out var wide) && wide.Contains(cidr));
}

[JsonSerializable(typeof(ImmutableArray<VSwitchSettings>))]
internal sealed partial class VSwitchSettingsJson : JsonSerializerContext;
