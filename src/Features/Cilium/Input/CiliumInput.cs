using Fabric.CommandLine.Manifests;

namespace Fabric.Cilium;

/// <summary>Everything that the conversion reads.</summary>
/// <param name="isCluster">True if the objects are those of a cluster. Files may lack any object, so its absence proves nothing.</param>
internal sealed class CiliumInput(IEnumerable<SourceObject> objects, CiliumConfig config, bool isCluster)
{
    private readonly (SourceObject Source, IReadOnlyList<FieldMistake> Mistakes)[] _checked =
    [
        .. objects.OrderBy(o => o.Namespace, StringComparer.Ordinal).ThenBy(o => o.Name, StringComparer.Ordinal)
            .Select(o => (o, SourceSchemas.Check(o, isCluster))),
    ];

    private ILookup<string, SourceObject> ByKind =>
        field ??= _checked.Where(o => SourceSchemas.IsConvertible(o.Source, o.Mistakes)).ToLookup(o => o.Source.Kind, o => o.Source);

    private Dictionary<SourceObject, IReadOnlyList<FieldMistake>> Mistakes =>
        field ??= _checked.Where(o => o.Mistakes.Count > 0).ToDictionary(o => o.Source, o => o.Mistakes);

    private ILookup<(string, string?, string), SourceObject> ByName =>
        field ??= ByKind.SelectMany(ofKind => ofKind).ToLookup(o => (o.Kind, o.Namespace, o.Name));

    public CiliumConfig Config => config;

    public bool IsCluster => isCluster;

    /// <summary>The selector of the controller that replaces Cilium's Ingress and Gateway proxy; null if the user has named none.</summary>
    public IReadOnlyList<Requirement>? IngressPods { get; set; }

    /// <summary>Includes the objects that their mistakes keep from being converted.</summary>
    public IEnumerable<SourceObject> All => _checked.GroupBy(o => o.Source.Kind, o => o.Source).SelectMany(ofKind => ofKind);

    /// <summary>The convertible objects of one of <see cref="SourceKinds"/>, sorted by namespace and name.</summary>
    public IReadOnlyList<SourceObject> this[string kind] => [.. ByKind[kind]];

    public IReadOnlyList<FieldMistake> MistakesOf(SourceObject source) => Mistakes.GetValueOrDefault(source, []);

    public SourceObject? Find(string kind, string? ns, string name) => ByName[(kind, ns, name)].FirstOrDefault();
}
