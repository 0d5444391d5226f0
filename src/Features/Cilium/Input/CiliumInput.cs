namespace Fabric.Cilium;

/// <summary>Everything that the conversion reads.</summary>
/// <param name="isCluster">True if the objects are those of a cluster. Files may lack any object, so its absence proves nothing.</param>
internal sealed class CiliumInput(IEnumerable<SourceObject> objects, CiliumConfig config, bool isCluster)
{
    private readonly ILookup<string, SourceObject> _byKind =
        objects.OrderBy(o => o.Namespace, StringComparer.Ordinal).ThenBy(o => o.Name, StringComparer.Ordinal).ToLookup(o => o.Kind);

    private ILookup<(string, string?, string), SourceObject> ByName => field ??= All.ToLookup(o => (o.Kind, o.Namespace, o.Name));

    public CiliumConfig Config => config;

    public bool IsCluster => isCluster;

    /// <summary>The selector of the controller that replaces Cilium's Ingress and Gateway proxy; null if the user has named none.</summary>
    public IReadOnlyList<Requirement>? IngressPods { get; set; }

    public IEnumerable<SourceObject> All => _byKind.SelectMany(ofKind => ofKind);

    /// <summary>The objects of one of <see cref="SourceKinds"/>, sorted by namespace and name.</summary>
    public IReadOnlyList<SourceObject> this[string kind] => [.. _byKind[kind]];

    public SourceObject? Find(string kind, string? ns, string name) => ByName[(kind, ns, name)].FirstOrDefault();
}
