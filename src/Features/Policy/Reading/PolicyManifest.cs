using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Policy;

/// <summary>Reads policy manifests that the API server has not validated yet.</summary>
public static partial class PolicyManifest
{
    /// <param name="ns">The namespace of a policy that specifies none.</param>
    /// <returns>Null if the object is not a policy. A policy's errors are in its <see cref="PolicyDefinition.Problems"/>.</returns>
    public static PolicyDefinition? Read(JsonElement o, string ns)
    {
        if (o.ValueKind != JsonValueKind.Object || PolicyKinds.Named(Text(o, "kind")) is not { } kind)
            return null;
        var problems = new ProblemList();
        var supported = kind.Versions.Select(version => $"{kind.Group}/{version}").ToList();
        if (Text(o, "apiVersion") is var apiVersion && !supported.Contains(apiVersion))
            problems.Add(new PolicyProblem("apiVersion", apiVersion, $"must be {string.Join(" or ", supported)}: Fabric enforces no other version of {kind.Kind}"));
        foreach (var unknown in o.EnumerateObject().Select(f => f.Name).Except(["apiVersion", "kind", "metadata", "spec", "status"]))
            problems.Add(new PolicyProblem(unknown, "set", "there is no such field; it may belong in spec. Known fields: apiVersion, kind, metadata, spec"));
        var metadata = ReadMetadata(new ObjectField("metadata", Field(o, "metadata"), problems), kind.IsNamespaced ? ns : null);
        JsonElement? spec = Field(o, "spec") is { ValueKind: not JsonValueKind.Undefined } given ? given : null;
        if (spec is null)
            problems.Add(new PolicyProblem("spec", "", "it must contain the policy's selector and rules"));
        var policy = kind == NetworkPolicyObject.Resource ? PolicyReader.Read(new NetworkPolicyObject(metadata, spec))
            : kind == ClusterNetworkPolicyObject.Resource ? PolicyReader.Read(new ClusterNetworkPolicyObject(metadata, spec))
            : kind == TrafficPolicyObject.Resource ? PolicyReader.Read(new TrafficPolicyObject(metadata, spec))
            : kind == ClusterTrafficPolicyObject.Resource ? PolicyReader.Read(new ClusterTrafficPolicyObject(metadata, spec))
            : PolicyReader.Read(new MultiNetworkPolicyObject(metadata, spec));
        return policy with { Problems = [.. problems.ToImmutable(), .. policy.Problems] };
    }

    /// <param name="ns">Null if the kind is cluster-scoped.</param>
    private static ObjectMeta ReadMetadata(ObjectField metadata, string? ns)
    {
        var name = ReadName(metadata["name"], "a lower-case name of letters, digits, '-' and '.'");
        if (ns is not null && !metadata["namespace"].IsMissing)
            ns = ReadName(metadata["namespace"], "a namespace's name");
        var annotations = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        if (metadata["annotations"] is { IsObject: true } all)
        {
            foreach (var (key, value) in all.Entries())
                annotations[key] = value.Text("text: put it in quotation marks") ?? "";
        }
        return new ObjectMeta(name, ns, Annotations: annotations.ToImmutable());
    }

    private static string ReadName(ObjectField field, string expected)
    {
        if (field.Text(expected) is not { } name)
            return "";
        if (!NamePattern().IsMatch(name))
            field.AddError($"must be {expected}");
        return name;
    }

    private static JsonElement Field(JsonElement o, string name) =>
        o.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field : default;

    private static string Text(JsonElement o, string name) => Field(o, name) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";

    [GeneratedRegex(@"\A[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?\z")]
    internal static partial Regex NamePattern();
}
