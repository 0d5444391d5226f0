using Fabric.CommandLine;
using Fabric.CommandLine.Manifests;

namespace Fabric.Cli.Tests;

/// <summary>The reader of what-if and convert reads all of its input, or refuses it.</summary>
[Trait("Feature", "what-if")]
public sealed class ManifestReaderTests : IDisposable
{
    private const string Secret = "{apiVersion: v1, kind: Secret, metadata: {name: key}}";

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("apps/shop/kustomization.yaml", "resources: []", "kubectl kustomize ROOT/apps/shop")]
    [InlineData("apps/shop/kustomization.yml", "", "kubectl kustomize ROOT/apps/shop")]
    [InlineData(".old/Kustomization", "resources: []", "kubectl kustomize ROOT/.old")]
    [InlineData("apps/all.yaml", "{apiVersion: kustomize.config.k8s.io/v1beta1, kind: Kustomization}", "kubectl kustomize ROOT/apps")]
    [InlineData("apps/Chart.yaml", "name: shop", "helm template RELEASE ROOT/apps")]
    [InlineData("apps/main.jsonnet", "{}", "jsonnet ROOT/apps/main.jsonnet")]
    [InlineData("flux/shop.yaml", "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: shop}, spec: {path: ./apps/shop/}}",
        "flux build kustomization shop --path ./apps/shop/ --kustomization-file ROOT/flux/shop.yaml")]
    [InlineData("argo/shop.yaml", "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop}, spec: {source: {path: apps/shop}}}",
        "argocd app manifests shop --local apps/shop")]
    public async Task Files_that_need_a_renderer_are_refused_with_its_command_at_any_depth(string name, string text, string command)
    {
        Write("apps/shop/key.yaml", Secret);
        Write(name, text);

        Assert.EndsWith($"Pass the output of: {command.Replace("ROOT", _folder, StringComparison.Ordinal)}", await RefusalAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hidden_deep_and_linked_manifests_are_read_once_and_devices_are_not_opened()
    {
        var deep = $"{string.Concat(Enumerable.Repeat("d/", 20))}key.yaml";
        Write(deep, Secret);
        Write(".hidden/key.yml", Secret);
        Write(".github/workflow.yaml", "on: {{ not YAML");
        Write(".git/key.yaml", Secret);
        Directory.CreateSymbolicLink(Path.Combine(_folder, "d", "up"), "..");
        File.CreateSymbolicLink(Path.Combine(_folder, "zero.yaml"), "/dev/zero");

        var documents = (await new ManifestReader("-f").AddAsync([_folder], default)).Read();

        Assert.Equal([".hidden/key.yml", deep], documents.Select(document => Path.GetRelativePath(_folder, document.File)));
    }

    [Fact]
    public async Task A_folder_that_is_too_deep_or_has_a_dangling_link_is_refused()
    {
        var link = File.CreateSymbolicLink(Path.Combine(_folder, "policy.yaml"), "missing.yaml");
        Assert.Contains("policy.yaml is a link to a file that does not exist", await RefusalAsync(), StringComparison.Ordinal);

        link.Delete();
        Write($"{string.Concat(Enumerable.Repeat("d/", 41))}key.yaml", Secret);
        Assert.Contains("is more than 40 folders deep", await RefusalAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Aliases_count_for_all_files_together()
    {
        var aliases = Enumerable.Range(1, 3).Select(level => $"a{level}: &a{level} [{string.Join(", ", Enumerable.Repeat($"*a{level - 1}", 10))}]\n");
        Write("0.yaml", $"a0: &a0 {new string('x', 10_000)}\n{string.Concat(aliases)}");
        for (var copy = 1; copy < 100; copy++)
            File.CreateSymbolicLink(Path.Combine(_folder, $"{copy}.yaml"), "0.yaml");

        Assert.EndsWith("when aliases are expanded: pass a part at a time", await RefusalAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{apiversion: v1, kind: Secret, metadata: {name: key}}", "document 1: apiVersion is missing")]
    [InlineData("{apiVersion: v1, metadata: {name: key, kind: Secret}}", "document 1: kind is missing")]
    [InlineData($"{{apiVersion: v1, kind: List, item: [{Secret}]}}", "line 1: a List must have only")]
    [InlineData($"{{apiVersion: v1, items: [{Secret}]}}", "document 1: kind is missing")]
    [InlineData("kind: {{ .Values.kind }}", "If it is a template, render it first")]
    public async Task A_document_that_would_be_skipped_by_mistake_is_refused(string text, string message)
    {
        Write("a.yaml", text);

        Assert.Contains(message, await RefusalAsync(), StringComparison.Ordinal);
    }

    private async Task<string> RefusalAsync() => Assert.Throws<CommandException>((await new ManifestReader("-f").AddAsync([_folder], default)).Read).Message;

    private void Write(string name, string text)
    {
        var file = Path.Combine(_folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
    }
}
