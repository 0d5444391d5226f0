using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Reads the input from files and from the folders of a repository. It skips unrelated files, and notes what it can't read of Cilium's.</summary>
internal sealed partial class FileReader(IReadOnlyDictionary<string, string> givenVariables, ConversionOutput output)
{
    private const string RenderRemedy = "Pass the rendered objects to -f -, or convert the cluster instead.";

    private readonly List<Document> _documents = [];
    private readonly HashSet<string> _files = [];

    /// <exception cref="CommandException">A file can't be read, or one that is named is not YAML.</exception>
    public async Task<CiliumInput> ReadAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        // A file that is also in a named folder counts as named.
        foreach (var name in names.OrderBy(Directory.Exists))
        {
            var current = name;
            try
            {
                foreach (var file in YamlObjects.FilesIn(name).Where(file => _files.Add(Path.GetFullPath(file))))
                {
                    // Repositories have links to files that exist only on their owners' machines.
                    if (file == name || new FileInfo(file).ResolveLinkTarget(returnFinalTarget: true)?.Exists != false)
                        Add(file == "-" ? "standard input" : file, await YamlObjects.ReadTextAsync(current = file, cancellationToken), isNamed: file == name);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
            {
                throw new CommandException(ExitCode.Usage, $"-f {current}: {e.Message}", e);
            }
        }
        return Build();
    }

    /// <exception cref="FormatException">A named file is not YAML.</exception>
    public void Add(string file, string text, bool isNamed)
    {
        try
        {
            _documents.AddRange([.. YamlObjects.Read(text).Select(document => new Document(file, document.Object, isNamed))]);
        }
        catch (FormatException e) when (!isNamed)
        {
            if (MentionedKind().IsMatch(text))
            {
                var isTemplate = text.Contains("{{", StringComparison.Ordinal);
                output.Note(NoteKind.LeftOut, new SourceObject("File", null, "", default, file), isTemplate ? null : e.Message,
                    isTemplate ? "It is a template." : "It is not valid YAML.", isTemplate ? RenderRemedy : "Correct it.");
            }
        }
    }

    public CiliumInput Build()
    {
        var (layout, variables) = (new GitOpsLayout(_documents), new RepositoryVariables(_documents, givenVariables));
        var objects = new OrderedDictionary<(string Kind, string? Namespace, string Name), SourceObject>();
        foreach (var document in _documents.Where(document => IsUsable(document, layout)))
        {
            foreach (var source in layout.PlacementsOf(document).Select(placement => Place(document, placement, variables)))
            {
                var key = (source.Kind, source.Namespace, source.Name);
                if (!objects.TryAdd(key, source) && SourceKinds.IsCiliums(source.Kind) && !HaveSameContent(source, objects[key]))
                {
                    output.Note(NoteKind.LeftOut, source, null, "An earlier file has a different object of this name, and that one is used.",
                        "Pass only the files of one cluster.");
                }
            }
        }
        var config = new ConfigFinder([.. _documents.Where(document => !layout.IsPatch(document))],
            (document, json) => variables.Replace(json, layout.PlacementsOf(document)[0])).Find(output);
        foreach (var document in _documents)
            NoteUnapplied(document, layout);
        return new CiliumInput(objects.Values, config, isCluster: false);
    }

    private bool IsUsable(Document document, GitOpsLayout layout)
    {
        if (document.Kind is not { } kind || !SourceKinds.IsRead(document.Group, kind) || layout.IsPatch(document))
            return false;
        var (noteKind, reason, remedy) =
            document.Json.GetRawText().Contains("{{", StringComparison.Ordinal) && HasTemplate(document) ? (NoteKind.LeftOut, "It is a template.", RenderRemedy)
            : document.Name is "" ? (NoteKind.LeftOut, "It has no name.", "Add metadata.name.")
            : !document.IsNamed && layout.IsUnlisted(document)
            ? (NoteKind.Information, "It is not converted, because the kustomization in its folder does not list it.",
                "If it is in use, name the file with -f.")
            : default((NoteKind, string?, string?));
        if (reason is not null && SourceKinds.IsCiliums(kind))
            output.Note(noteKind, document.ToSource(), null, reason, remedy);
        return reason is null;
    }

    /// <summary>Annotations and descriptions may have templates for other programs.</summary>
    private static bool HasTemplate(Document document) =>
        new[] { document.Json.At("metadata", "name"), document.Json.At("metadata", "namespace"), document.Json.At("specs") }
            .Concat(document.Json.FieldsAt("spec").Where(field => field.Name != "description").Select(field => (JsonElement?)field.Value))
            .Any(field => field?.GetRawText().Contains("{{", StringComparison.Ordinal) == true);

    private static SourceObject Place(Document document, Placement placement, RepositoryVariables variables)
    {
        var json = variables.Replace(document.Json, placement);
        var ns = placement.Namespace ?? json.TextAt("metadata", "namespace") ?? placement.DefaultNamespace;
        return new SourceObject(document.Kind!, SourceKinds.IsNamespaced(document.Kind!) ? ns : null, $"{json.At("metadata", "name")}", json, document.File);
    }

    private static bool HaveSameContent(SourceObject one, SourceObject other) =>
        JsonPaths.AreEqual(one.Json.At("spec"), other.Json.At("spec")) && JsonPaths.AreEqual(one.Json.At("specs"), other.Json.At("specs"));

    /// <summary>Notes the patches and charts that change or create Cilium's objects.</summary>
    private void NoteUnapplied(Document document, GitOpsLayout layout)
    {
        if (layout.IsPatch(document) && (SourceKinds.IsCiliums(document.Kind ?? "") || document is { Kind: "HelmRelease", Name: "cilium" }))
            output.Note(NoteKind.LeftOut, document.ToSource(), null, "It is a patch, and patches are not applied.", RenderRemedy);
        var patches = document.Json.ItemsAt("patches").Concat(document.Json.ItemsAt("spec", "patches"));
        if (patches.Any(patch => SourceKinds.IsCiliums(patch.TextAt("target", "kind") ?? "") || MentionedKind().IsMatch(patch.TextAt("patch") ?? "")))
            output.Note(NoteKind.LeftOut, document.ToSource(), "patches", "It patches Cilium's objects, and patches are not applied.", RenderRemedy);
        if (document.Kind is "HelmRelease" or "Application" && MentionedKind().IsMatch(document.Json.GetRawText()))
            output.Note(NoteKind.LeftOut, document.ToSource(), null, "Its chart creates objects of Cilium, and charts are not rendered.", RenderRemedy);
    }

    [GeneratedRegex("""kind"?: *["']?Cilium[A-Z]""")]
    private static partial Regex MentionedKind();
}
