using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>The values of Flux's variables: those that the user gives, then a Kustomization's own, then those of the ConfigMaps that Flux reads.</summary>
internal sealed class RepositoryVariables
{
    private readonly IReadOnlyDictionary<string, string> _given;
    private readonly ILookup<string, string> _shared;
    private readonly bool _hasSecrets;

    public RepositoryVariables(IReadOnlyList<Document> documents, IReadOnlyDictionary<string, string> given)
    {
        // The references are often in a patch, which is text.
        var references = documents.Where(document => GitOpsLayout.IsFluxKustomization(document) || GitOpsLayout.IsKustomization(document))
            .Select(document => document.Json.GetRawText()).Where(text => text.Contains("substituteFrom", StringComparison.Ordinal))
            .Select(text => text[text.IndexOf("substituteFrom", StringComparison.Ordinal)..]).ToList();
        _given = given;
        _hasSecrets = references.Exists(text => text.Contains("Secret", StringComparison.Ordinal));
        _shared = documents.Where(map => map is { Kind: "ConfigMap", Name.Length: > 0 }
            && references.Exists(text => text.Contains(map.Name, StringComparison.Ordinal)))
            .SelectMany(map => map.Json.FieldsAt("data")).Select(field => (field.Name, Value: HelmValues.TextOf(field.Value))).Distinct()
            .ToLookup(variable => variable.Name, variable => variable.Value);
    }

    /// <remarks>The second pass is for a Kustomization's variables, which may refer to those of the ConfigMaps.</remarks>
    public JsonElement Replace(JsonElement json, Placement placement) =>
        FluxVariables.Replace(FluxVariables.Replace(json, (name, _) => ValueOf(name, placement)), (name, byDefault) =>
            ValueOf(name, placement) ?? (_hasSecrets || _shared.Contains(name) ? null : byDefault));

    /// <returns>Null if it is unknown, or differs between the ConfigMaps of several clusters.</returns>
    private string? ValueOf(string name, Placement placement) => _given.GetValueOrDefault(name)
        ?? (placement.Variables?.At(name) is { } own ? HelmValues.TextOf(own) : null)
        ?? (_shared[name].ToList() is [var only] ? only : null);
}
