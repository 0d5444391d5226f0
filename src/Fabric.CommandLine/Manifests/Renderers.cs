using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.CommandLine.Manifests;

/// <summary>Recognizes the input of Kustomize, Helm and the like. Their files are not what the cluster gets, so they are refused.</summary>
public static class Renderers
{
    private const string FluxGroup = "kustomize.toolkit.fluxcd.io/", KustomizeGroup = "kustomize.config.k8s.io/", ArgoGroup = "argoproj.io/";

    /// <summary>The sources of an Argo CD Application.</summary>
    public static IEnumerable<JsonElement> SourcesOf(JsonElement application) =>
        application.At("spec", "source") is { } source ? [source] : application.ItemsAt("spec", "sources");

    /// <summary>The folders that a Flux Kustomization or an Argo CD Application applies, relative to their repository.</summary>
    public static IEnumerable<string> AppliedPathsOf(JsonElement json) =>
        IsOf(json, FluxGroup, "Kustomization") ? [json.TextAt("spec", "path") ?? "."]
        : IsOf(json, ArgoGroup, "Application") ? SourcesOf(json).Select(source => source.TextAt("path")).OfType<string>()
        : [];

    /// <returns>Null unless the file's name marks its folder as the input of a renderer.</returns>
    internal static string? RefusalOfFile(string file) => Path.GetFileName(file.AsSpan()) switch
    {
        "kustomization.yaml" or "kustomization.yml" or "Kustomization" => RefusalOfKustomization(file),
        "Chart.yaml" => Refusal(file, "a chart", $"helm template RELEASE {FolderOf(file)}"),
        "helmfile.yaml" or "helmfile.yaml.gotmpl" or "helmfile.d" => Refusal(file, "a helmfile", $"helmfile template -f {file}"),
        var name when name.EndsWith(".jsonnet", StringComparison.Ordinal) => Refusal(file, "Jsonnet", $"jsonnet {file}"),
        _ => null,
    };

    /// <param name="folders">The full paths of the input's folders.</param>
    /// <returns>Null unless the object changes other files of the input on their way to the cluster.</returns>
    internal static string? RefusalOfObject(string file, JsonElement json, IReadOnlySet<string> folders)
    {
        if (IsOf(json, KustomizeGroup, "Kustomization") || IsOf(json, KustomizeGroup, "Component"))
            return RefusalOfKustomization(file);
        if (AppliedPathsOf(json).FirstOrDefault(path => IsInInput(file, path, folders)) is not { } applied)
            return null;
        var name = json.TextAt("metadata", "name");
        return json.TextAt("kind") == "Application"
            ? Refusal(file, $"an Argo CD Application for {applied}", $"argocd app manifests {name} --local {applied}")
            : Refusal(file, $"a Flux Kustomization for {applied}", $"flux build kustomization {name} --path {applied} --kustomization-file {file}");
    }

    private static bool IsOf(JsonElement json, string group, string kind) =>
        json.TextAt("kind") == kind && json.TextAt("apiVersion")?.StartsWith(group, StringComparison.Ordinal) == true;

    /// <summary>The path begins at the repository's root, which is one of the folders above the file.</summary>
    private static bool IsInInput(string file, string path, IReadOnlySet<string> folders)
    {
        var relative = string.Join('/', path.Split('/').Where(part => part is not ("" or ".")));
        for (var root = Path.GetDirectoryName(Path.GetFullPath(file)); root is not null && folders.Count > 0; root = Path.GetDirectoryName(root))
        {
            if (folders.Contains(Path.Join(root, relative)))
                return true;
        }
        return false;
    }

    private static string RefusalOfKustomization(string file) => Refusal(file, "a kustomization", $"kubectl kustomize {FolderOf(file)}");

    private static string FolderOf(string file) => Path.GetDirectoryName(file) is { Length: > 0 } folder ? folder : ".";

    private static string Refusal(string file, string what, string command) => $"{file} is {what}, which is not rendered here. Pass the output of: {command}";
}
