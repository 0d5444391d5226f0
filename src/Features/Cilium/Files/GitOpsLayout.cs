using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>One use of a file: the namespace and the variables that Kustomize, Flux and Argo CD give to its objects.</summary>
/// <param name="Namespace">It replaces an object's own.</param>
/// <param name="DefaultNamespace">It applies to an object without one.</param>
internal sealed record Placement(string? Namespace = null, string? DefaultNamespace = null, JsonElement? Variables = null);

/// <summary>Finds out how a repository's files are used. It follows the references between them, but applies no patches.</summary>
internal sealed class GitOpsLayout
{
    /// <summary>A shared component is used once by each application. The limit is for references that multiply.</summary>
    private const int MaxPlacements = 1000;

    private static readonly string[] s_kustomizationFiles = ["kustomization.yaml", "kustomization.yml"];

    /// <summary>For each file or folder, what includes it: the folder of a kustomization, or null for Flux and Argo CD.</summary>
    private readonly Dictionary<string, List<(string? Folder, Placement Placement)>> _includers = [];

    private readonly Dictionary<string, ImmutableArray<Placement>> _placements = [];
    private readonly HashSet<string> _kustomizations = [], _patches = [];

    public GitOpsLayout(IEnumerable<Document> documents)
    {
        foreach (var document in documents)
        {
            if (IsKustomization(document))
                AddKustomization(document);
            else if (IsFluxKustomization(document))
                AddFlux(document, document.Json.At("spec") ?? default);
            else if (document is { Group: "argoproj.io", Kind: "Application" })
                AddArgo(document);
        }
    }

    public static bool IsKustomization(Document document) => s_kustomizationFiles.Contains(Path.GetFileName(document.File));

    public static bool IsFluxKustomization(Document document) => document is { Group: "kustomize.toolkit.fluxcd.io", Kind: "Kustomization" };

    /// <summary>The sources of an Argo CD Application.</summary>
    public static IEnumerable<JsonElement> SourcesOf(Document application) =>
        application.Json.At("spec", "source") is { } source ? [source] : application.Json.ItemsAt("spec", "sources");

    public bool IsPatch(Document document) => _patches.Contains(document.FullPath);

    /// <summary>Whether the kustomization beside it does not list it, and no other does.</summary>
    public bool IsUnlisted(Document document) => _kustomizations.Contains(document.Folder) && !_includers.ContainsKey(document.FullPath);

    public ImmutableArray<Placement> PlacementsOf(Document document) => PlacementsOf(document.FullPath) is [_, ..] found ? found : [new Placement()];

    private ImmutableArray<Placement> PlacementsOf(string path)
    {
        // A cycle of references ends at this first entry, and adds no use.
        if (!_placements.TryAdd(path, []))
            return _placements[path];
        // Flux and Argo CD apply everything below a folder that has no kustomization.
        if (!_includers.TryGetValue(path, out var includers))
            return _placements[path] = Path.GetDirectoryName(path) is { } parent ? PlacementsOf(parent) : [new Placement()];
        var placements =
            from includer in includers
            from outer in includer.Folder is null ? [includer.Placement] : PlacementsOf(includer.Folder)
            select outer with { Namespace = outer.Namespace ?? includer.Placement.Namespace };
        return _placements[path] = [.. placements.Distinct().Take(MaxPlacements)];
    }

    private void AddKustomization(Document document)
    {
        var json = document.Json;
        _kustomizations.Add(document.Folder);
        foreach (var name in json.ItemsAt("resources").Concat(json.ItemsAt("components")).Concat(json.ItemsAt("bases")))
            Include(Resolve(document.Folder, $"{name}"), document.Folder, new Placement(json.TextAt("namespace")));
        var patches = json.ItemsAt("patches").Select(patch => patch.TextAt("path")).Concat(json.ItemsAt("patchesStrategicMerge").Select(name => $"{name}"));
        _patches.UnionWith(patches.OfType<string>().Select(name => Resolve(document.Folder, name)));
    }

    private void AddFlux(Document document, JsonElement spec)
    {
        if (FindFolder(document, spec.TextAt("path")) is not { } folder)
            return;
        var placement = new Placement(spec.TextAt("targetNamespace"), Variables: spec.At("postBuild", "substitute"));
        foreach (var path in spec.ItemsAt("components").Select(name => Resolve(folder, $"{name}")).Prepend(folder))
            Include(path, null, placement);
    }

    private void AddArgo(Document document)
    {
        foreach (var folder in SourcesOf(document).Select(source => FindFolder(document, source.TextAt("path"))).OfType<string>())
            Include(folder, null, new Placement(DefaultNamespace: document.Json.TextAt("spec", "destination", "namespace")));
    }

    private void Include(string path, string? folder, Placement placement)
    {
        _includers.TryAdd(path, []);
        _includers[path].Add((folder, placement));
    }

    /// <summary>Resolves a path that begins at the repository's root, which is one of the document's parent folders.</summary>
    private static string? FindFolder(Document document, string? path)
    {
        for (var root = document.Folder; root is not null && path?.Trim('.', '/') is { Length: > 0 }; root = Path.GetDirectoryName(root))
        {
            if (Resolve(root, path.TrimStart('/')) is var folder && Directory.Exists(folder))
                return folder;
        }
        return null;
    }

    private static string Resolve(string folder, string name) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(name.Replace('\0', ' '), folder));
}
