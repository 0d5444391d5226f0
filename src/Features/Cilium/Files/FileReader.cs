using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Takes the input from rendered files. It skips unrelated objects, and notes those of Cilium that it can't use.</summary>
internal sealed partial class FileReader(ManifestReader reader, IReadOnlyDictionary<string, string> variables, ConversionOutput output)
{
    private const string RenderRemedy = "Pass the rendered objects to -f -, or convert the cluster instead.";

    /// <summary>For notes about a document.</summary>
    public static SourceObject ToSource(ManifestDocument document) => new(document.Kind ?? "Helm values",
        SourceKinds.IsCiliums(document.Kind ?? "") && !SourceKinds.IsNamespaced(document.Kind!) ? null : document.Json.TextAt("metadata", "namespace"),
        document.Kind is null ? "" : NameOf(document), document.Json, document.File);

    public static string NameOf(ManifestDocument document) => $"{document.Json.At("metadata", "name")}";

    /// <exception cref="CommandException">A part of the input can't be read.</exception>
    public CiliumInput Read()
    {
        var documents = ReadDocuments();
        var objects = new OrderedDictionary<(string Kind, string? Namespace, string Name), SourceObject>();
        foreach (var source in documents.Where(IsUsable).Select(ToSource))
        {
            var key = (source.Kind, source.Namespace, source.Name);
            if (!objects.TryAdd(key, source) && SourceKinds.IsCiliums(source.Kind) && !HaveSameContent(source, objects[key]))
            {
                output.Note(NoteKind.LeftOut, source, null, "An earlier file has a different object of this name, and that one is used.",
                    "Pass only the files of one cluster.");
            }
        }
        var config = new ConfigFinder(documents, ParseValues, output).Find();
        documents.ForEach(NoteUnapplied);
        reader.ThrowIfRefused();
        return new CiliumInput(objects.Values, config, isCluster: false);
    }

    /// <summary>Annotations and descriptions may have templates for other programs.</summary>
    private static bool HasTemplate(JsonElement json) =>
        new[] { json.At("metadata", "name"), json.At("metadata", "namespace"), json.At("specs") }
            .Concat(json.FieldsAt("spec").Where(field => field.Name != "description").Select(field => (JsonElement?)field.Value))
            .Any(field => field?.GetRawText().Contains("{{", StringComparison.Ordinal) == true);

    private static bool HaveSameContent(SourceObject one, SourceObject other) =>
        JsonPaths.AreEqual(one.Json.At("spec"), other.Json.At("spec")) && JsonPaths.AreEqual(one.Json.At("specs"), other.Json.At("specs"));

    [GeneratedRegex("""kind(\\u0022|")?: *(\\u0022|\\u0027|")?Cilium[A-Z]""")]
    private static partial Regex MentionedKind();

    private List<ManifestDocument> ReadDocuments()
    {
        var documents = reader.Read();
        foreach (var name in reader.EmptyNames)
            reader.Refuse($"there is no object in {name}: check the command that renders it");
        foreach (var document in documents.Where(document => document is { IsNamed: true, Json.ValueKind: not JsonValueKind.Object }))
            reader.Refuse($"{document.Place}: it is neither an object nor Helm values");
        reader.ThrowIfRefused();
        try
        {
            return [.. documents.Select(document => document with { Json = FluxVariables.Replace(document.Json, variables, reader.Budget) })];
        }
        catch (FormatException e)
        {
            throw new CommandException(ExitCode.Usage, $"--var: {e.Message}", e);
        }
    }

    private JsonElement ParseValues(ManifestDocument document, string field, string yaml)
    {
        try
        {
            if (!reader.Budget.IsExceeded)
                return YamlObjects.Read(yaml, reader.Budget).FirstOrDefault().Object;
        }
        catch (FormatException e)
        {
            reader.Refuse($"{document.Place}, {field}, {e.Message}");
        }
        return default;
    }

    private bool IsUsable(ManifestDocument document)
    {
        var (kind, isRead) = (document.Kind ?? "", SourceKinds.IsRead(document.Group, document.Kind ?? ""));
        var isMistakenPolicy = kind == SourceKinds.NetworkPolicy && document.Group is "" or "extensions";
        var (reason, remedy) =
            !isRead && (SourceKinds.Converted.Contains(kind) || isMistakenPolicy) ? ("Its apiVersion is not that of its kind.", "Correct it.")
            : !isRead && document.Group == SourceKinds.CiliumGroup && !SourceKinds.IsCiliums(kind) ? ("Its kind is not converted.", "Check its spelling.")
            : isRead && HasTemplate(document.Json) ? ("It is a template.", RenderRemedy)
            : isRead && NameOf(document) is "" ? ("It has no name.", "Add metadata.name.")
            : default((string?, string?));
        if (reason is not null)
            output.Note(NoteKind.LeftOut, ToSource(document), null, reason, remedy);
        return isRead && reason is null;
    }

    /// <summary>Notes the objects that make Flux, Argo CD or k3s apply further ones.</summary>
    private void NoteUnapplied(ManifestDocument document)
    {
        var appliesFolder = Renderers.AppliedPathsOf(document.Json).Any();
        if ((appliesFolder || document.Kind is "HelmRelease" or "Application" or "HelmChart") && MentionedKind().IsMatch(document.Json.GetRawText()))
            output.Note(NoteKind.LeftOut, ToSource(document), null, "It creates or patches objects of Cilium, which is not done here.", RenderRemedy);
        else if (appliesFolder)
            output.Note(NoteKind.Action, ToSource(document), null, "The folder that it applies is not read, and may have objects of Cilium.", RenderRemedy);
    }
}
