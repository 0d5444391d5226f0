using System.Text;
using System.Text.Json;
using Fabric.Node.Tests;
using Fabric.WhatIf;

namespace Fabric.Cli.Tests;

/// <summary><c>fabric what-if</c>: what it reads, what it sends, and how it shows what the agent found.</summary>
[Trait("Feature", "what-if")]
public sealed class WhatIfCommandTests : IDisposable
{
    private const string Service = "apiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec: {selector: {app: db}, ports: [{port: 5432}]}\n";

    private const string Secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: key}\nstringData: {password: hunter2}\n";

    private const string Hook = "apiVersion: v1\nkind: Pod\nmetadata: {annotations: {helm.sh/hook: test}}\n";

    private const string Deployment = """
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: db, annotations: {note: hunter2}}
        spec:
          selector: {matchLabels: {app: db}}
          template:
            metadata: {labels: {app: db}, annotations: {checksum/secret: hunter2}}
            spec: {containers: [{name: main, image: db, args: [hunter2], env: [{name: PASSWORD, value: hunter2}]}]}

        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("table")]
    [InlineData("markdown")]
    public async Task It_shows_each_effect_with_its_field_and_remedy(string format)
    {
        await using var admin = await RunningAdmin.StartAsync();
        var chart = Write("chart.yaml", $"---\n# Source: shop/templates/db.yaml\n{Service}---\n# Source: shop/templates/key.yaml\n{Secret}");
        var accepted = Write("accepted.yaml", "accept: [{from: shop/*, port: tcp/83, reason: planned}]");

        var run = await CliBinary.RunAsync(admin.SocketPath, "what-if", "-f", chart, "-n", "shop", "--accept", accepted, "-o", format);

        Assert.Equal((4, ""), (run.ExitCode, run.Stderr));
        Golden.Check($"what-if {format}", run.Stdout);
    }

    [Theory]
    [InlineData("{effect: break, to: '*'}, {effect: rollout, to: '*'}", "", 3)]
    [InlineData("{to: Service default/db, port: tcp/80}, {from: '*', effect: rollout}, {from: '*', effect: undecided}", "", 3)]
    [InlineData("{to: '*', port: tcp/80}, {to: '*', port: tcp/81}, {to: '*', port: tcp/82}, {node: node-c}", "", 0)]
    [InlineData("{to: '*', port: tcp/80}, {to: '*', port: tcp/81}, {to: '*', port: tcp/82}, {node: node-c}", "opened", 4)]
    public async Task The_exit_code_follows_what_is_not_accepted(string entries, string failOn, int exitCode)
    {
        await using var admin = await RunningAdmin.StartAsync();

        var run = await CliBinary.RunAsync(admin.SocketPath,
            "what-if", "-f", Write("db.yaml", Service), "--accept", Write("ok.yaml", $"accept: [{entries}]"), "--fail-on", failOn, "-o", "json");

        Assert.Equal((exitCode, 5), (run.ExitCode, JsonSerializer.Deserialize(run.Stdout, WhatIfJson.Default.WhatIfResult)!.Findings.Length));
    }

    [Theory]
    [InlineData("networking.k8s.io/v1", "Ingress", "shop", "", 3)]
    [InlineData("networking.k8s.io/v1", "Ingress", "shop", "{object: Ingress shop/*}", 0)]
    [InlineData("networking.k8s.io/v1", "Ingress", "shop", "{to: '*'}", 3)]
    [InlineData("example.org/v1", "Secret", "shop", "", 3)]
    [InlineData("v1", "ConfigMap", "kube-system", "", 3)]
    [InlineData("v1", "ConfigMap", "shop", "", 0)]
    public async Task An_unevaluated_object_passes_only_if_it_is_harmless_or_accepted(string version, string kind, string ns, string entry, int exitCode)
    {
        await using var admin = await RunningAdmin.StartAsync();
        var file = Write("new.yaml", $"{{apiVersion: {version}, kind: {kind}, metadata: {{name: web, namespace: {ns}}}}}");

        var run = await CliBinary.RunAsync(admin.SocketPath, "what-if", "-f", file, "--accept", Write("ok.yaml", $"accept: [{entry}]"));

        Assert.Equal((exitCode, exitCode == 3), (run.ExitCode, run.Stdout.Contains($"{{object: {kind} {ns}/web}}", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_fields_of_a_later_Kubernetes_pass_without_validation()
    {
        var file = Write("new.yaml", Service.Replace("ports:", "later: true, ports:", StringComparison.Ordinal));

        var (_, sent) = (await WhatIfCommand.TakeFilesAsync(["what-if", "-f", file, "--validate=false"]))!.Value;

        Assert.Single(JsonSerializer.Deserialize(sent, WhatIfJson.Default.WhatIfInput)!.Change.Objects);
    }

    [Fact]
    public async Task No_secret_leaves_the_users_machine_but_a_changed_one_is_named()
    {
        var (old, changed) = ($"{Secret}---\n{Deployment}", $"{Secret}---\n{Deployment}".Replace("hunter2", "hunter3", StringComparison.Ordinal));

        var (_, sent) = (await WhatIfCommand.TakeFilesAsync(["what-if", "-f", Write("new.yaml", changed), "--base", Write("old.yaml", old)]))!.Value;

        Assert.DoesNotContain("hunter", Encoding.UTF8.GetString(sent), StringComparison.Ordinal);
        var change = JsonSerializer.Deserialize(sent, WhatIfJson.Default.WhatIfInput)!.Change;
        Assert.Equal((true, "Secret key changed"),
            (Assert.Single(change.Objects).HasNewTemplate, $"{Assert.Single(change.Others).Id} {change.Others[0].Action}"));
    }

    [Theory]
    [InlineData("folders")]
    [InlineData("list")]
    [InlineData("windows")]
    [InlineData("helm")]
    public async Task Files_as_people_save_them_are_the_same_change(string form)
    {
        var plain = $"{Service}---\n{Deployment}";
        var indented = new[] { Service, Deployment }.Select(text => $"- {text.ReplaceLineEndings("\n  ")}\n");
        var saved = form switch
        {
            "folders" => Path.GetDirectoryName(new[] { Write("new/apps/db/deployment.yml", Deployment), Write("new/README.md", "# no"),
                Write("new/db.yaml", Service) }[^1])!,
            "list" => Write("new.yaml", $"apiVersion: v1\nkind: List\nitems:\n{string.Concat(indented)}"),
            "windows" => Write("new.yaml", $"\uFEFF{plain.ReplaceLineEndings("\r\n")}"),
            _ => Write("new.yaml",
                $"---\n# Source: a.yaml\n---\n\n---\n# Source: b.yaml\n{plain}...\n---\n{Hook}"),
        };

        var (_, sent) = (await WhatIfCommand.TakeFilesAsync(["what-if", "-f", saved, "--base", Write("old.yaml", plain)]))!.Value;

        var change = JsonSerializer.Deserialize(sent, WhatIfJson.Default.WhatIfInput)!.Change;
        Assert.Equal((0, 0), (change.Objects.Length, change.Others.Length));
    }

    [Theory]
    [InlineData("app: db}, ports", "app: 1}, ports", "document 1 (Service default/db): spec.selector.app has the wrong type")]
    [InlineData("[{port: 5432}]", "[{port: 5432}, null]", "document 1 (Service default/db): spec.ports[1] is empty")]
    [InlineData("{selector: {app", "{selecter: {app", "document 1 (Service default/db): spec.selecter is not a known field: write selector")]
    [InlineData("port: 5432", "port: 70000", "document 1 (Service default/db): spec.ports[0].port is 70000")]
    [InlineData("apps/v1", "apps/v1beta1", "document 2 (Deployment default/db): apiVersion is apps/v1beta1: must be apps/v1")]
    [InlineData("{labels: {app: db}", "{labels: {app: web}", "document 2 (Deployment default/db): spec.selector (app=db) does not match")]
    public async Task A_mistake_is_named_with_its_place(string right, string wrong, string message)
    {
        var file = Write("wrong.yaml", $"{Service}---\n{Deployment}".Replace(right, wrong, StringComparison.Ordinal));

        var run = await CliBinary.RunAsync("/nonexistent.sock", "what-if", "-f", file);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith($"fabric: {file}, {message}", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("name the change")]
    [InlineData("there is no object in /dev/null", "-f", "/dev/null")]
    [InlineData("there is no object in /dev/null", "-f", "/dev/null", "--base", "/dev/null")]
    [InlineData("there is no object in /dev/null: check the command that renders the previous", "-f", "policy.yaml", "--base", "/dev/null")]
    [InlineData("there is no object in /dev/null", "-f", "policy.yaml", "-f", "/dev/null")]
    [InlineData("only one file can be standard input", "-f", "-", "--base", "-")]
    [InlineData("--delete db: write KIND/NAME", "--delete", "db")]
    [InlineData("--delete secret/key: the kind secret is not evaluated", "--delete", "secret/key")]
    [InlineData("--fail-on all: write source, opened", "--drain", "node-a", "--fail-on", "all")]
    [InlineData("--accept /nonexistent.yaml: ", "--drain", "node-a", "--accept", "/nonexistent.yaml")]
    public async Task Wrong_arguments_say_what_to_give(string message, params string[] arguments)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", ["what-if", .. arguments]);

        Assert.Equal(2, run.ExitCode);
        Assert.StartsWith($"fabric: {message}", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a: [", "line 2, column 1: ")]
    [InlineData("- a\n- b", "document 1: it is not an object with apiVersion and kind")]
    [InlineData("a: &a [*a]", "")]
    [InlineData(Service + "---\napiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db}\nspec: {podSelector: {matchLabels: {version: 1.5}}}",
        "document 2 (NetworkPolicy default/db): spec.podSelector.matchLabels[version] is 1.5: must be ")]
    public async Task A_file_that_is_no_manifest_is_refused_with_the_place(string text, string message)
    {
        var file = Write("wrong.yaml", text);

        var run = await CliBinary.RunAsync("/nonexistent.sock", "what-if", "-f", file);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith($"fabric: {file}, {message}", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Aliases_that_would_fill_the_memory_are_refused()
    {
        var file = Write("bomb.yaml", "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n" + string.Concat(Enumerable.Range(1, 9).Select(i =>
            $"a{i}: &a{i} [{string.Join(", ", Enumerable.Repeat($"*a{i - 1}", 10))}]\n")));

        var run = await CliBinary.RunAsync("/nonexistent.sock", "what-if", "-f", file);

        Assert.Equal(2, run.ExitCode);
        Assert.Contains("too large", run.Stderr, StringComparison.Ordinal);
    }

    private string Write(string name, string text)
    {
        var file = Path.Combine(_folder.FullName, name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
        return file;
    }
}
