using System.Text.Json;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Policy;

namespace Fabric.Cilium.Tests;

/// <summary>The conversion of a cluster's policies, without that of its other objects.</summary>
internal sealed class ConvertedPolicies
{
    private readonly CiliumInput _input;

    /// <param name="settings">Those of cilium-config, as <c>KEY=VALUE</c> with spaces between them.</param>
    public ConvertedPolicies(string manifests, string settings = "", bool isCluster = true)
    {
        var objects = YamlObjects.Read(manifests).Select(document => document.Object)
            .Select(json => new SourceObject(json.TextAt("kind")!, json.TextAt("metadata", "namespace"), json.TextAt("metadata", "name")!, json));
        var config = new CiliumConfig(new SourceObject("ConfigMap", "kube-system", "cilium-config", default),
            settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(setting => setting.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]));
        _input = new CiliumInput(objects, config, isCluster);
        SourceSchemas.Report(_input, Output);
        PolicyConversion.Convert(_input, Output);
        NetworkPolicyReview.Convert(_input, Output);
    }

    public ConversionOutput Output { get; } = new();

    /// <summary>The cluster's policies after the output is applied.</summary>
    public IEnumerable<PolicyDefinition> InEffect => Output.Objects.Select(converted => JsonElement.Parse(converted.Json.ToJsonString()))
        .Concat(_input[SourceKinds.NetworkPolicy].Select(source => source.Json))
        .Select(json => PolicyManifest.Read(json, "default")!).DistinctBy(policy => policy.Ref);

    /// <summary>The notes that ask for work, as <c>KIND FIELD</c>.</summary>
    public string[] Losses => [.. Output.Notes.Where(note => note.Kind != NoteKind.Information).Select(note => $"{note.Kind} {note.Field}")];
}
