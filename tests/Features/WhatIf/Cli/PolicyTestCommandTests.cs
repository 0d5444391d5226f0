using System.Text.Json;
using Fabric.Node.Tests;
using Fabric.WhatIf;

namespace Fabric.Cli.Tests;

/// <summary><c>fabric policy test</c>: what it takes, what it refuses and how it shows what the agent found.</summary>
[Trait("Feature", "what-if")]
public sealed class PolicyTestCommandTests : IDisposable
{
    private const string Policy =
        "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db}\nspec: {podSelector: {matchLabels: {app: db}}}\n";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task It_shows_whom_policies_would_cut_off_and_whom_they_would_allow()
    {
        await using var admin = await RunningAdmin.StartAsync();
        await WriteAsync("one.yaml",
            $"{Policy}---\nkind: Service\nmetadata: {{name: db}}\n---\n{Policy.Replace("name: db", "name: web", StringComparison.Ordinal)}");

        var run = await CliBinary.RunAsync(admin.SocketPath, "policy", "test", "-f", _folder.FullName, "-n", "shop", "--delete", "shop/cron", "--delete",
            "shop/old");

        Assert.Equal((4, "fabric: connections of node node-c are missing: it sleeps\n"), (run.ExitCode, run.Stderr));
        Golden.Check("policy test", run.Stdout);
    }

    [Fact]
    public async Task It_reads_standard_input_and_prints_json()
    {
        await using var admin = await RunningAdmin.StartAsync();
        using var process = CliBinary.Start(admin.SocketPath, "policy", "test", "-f", "-", "-o", "json");
        await process.StandardInput.WriteAsync(
            """{"kind": "List", "items": [{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "x"}, "spec": {}}]}""");
        process.StandardInput.Close();
        var answer = JsonSerializer.Deserialize(await process.StandardOutput.ReadToEndAsync(), WhatIfJson.Default.PolicyTestResult)!;
        await process.WaitForExitAsync();

        Assert.Equal((4, "NetworkPolicy default/x"), (process.ExitCode, $"{Assert.Single(answer.Policies).Policy}"));
    }

    [Theory]
    [InlineData("a: [", "line 2, column 1: ")]
    [InlineData("- a\n- b", "line 1: a document must be an object with apiVersion, kind and metadata")]
    [InlineData("a: &a [*a]", "")]
    [InlineData(Policy + "---\napiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db}\nspec: {podSelector: {matchLabels: {version: 1.5}}}",
        "document 2 (NetworkPolicy default/db): spec.podSelector.matchLabels[version] is 1.5: must be ")]
    public async Task What_is_wrong_is_named_with_its_place(string text, string message)
    {
        var file = await WriteAsync("wrong.yaml", text);

        var run = await CliBinary.RunAsync("/nonexistent.sock", "policy", "test", "-f", file);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith($"fabric: {file}, {message}", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Aliases_that_would_fill_the_memory_are_refused()
    {
        var file = await WriteAsync("bomb.yaml", "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n" + string.Concat(Enumerable.Range(1, 9).Select(i =>
            $"a{i}: &a{i} [{string.Join(", ", Enumerable.Repeat($"*a{i - 1}", 10))}]\n")));

        var run = await CliBinary.RunAsync("/nonexistent.sock", "policy", "test", "-f", file);

        Assert.Equal(2, run.ExitCode);
        Assert.Contains("too large", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("name the policies: -f FILE, or --delete NAME")]
    [InlineData("there is no policy in /dev/null: write a NetworkPolicy, ClusterNetworkPolicy, MultiNetworkPolicy, TrafficPolicy or", "-f", "/dev/null")]
    [InlineData("-f /nonexistent.yaml: ", "-f", "/nonexistent.yaml")]
    public async Task Without_a_policy_it_says_what_to_give(string message, params string[] arguments)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", ["policy", "test", .. arguments]);

        Assert.Equal(2, run.ExitCode);
        Assert.StartsWith($"fabric: {message}", run.Stderr, StringComparison.Ordinal);
    }

    private async Task<string> WriteAsync(string name, string text)
    {
        var file = Path.Combine(_folder.FullName, name);
        await File.WriteAllTextAsync(file, text);
        return file;
    }
}
