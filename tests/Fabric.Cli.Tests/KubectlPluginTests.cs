using System.Text.Json;
using Fabric.WhatIf;
using System.Diagnostics;

namespace Fabric.Cli.Tests;

/// <summary>The command under the name that kubectl looks for, with a kubectl that says what it was asked; KubeletTests has a real one.</summary>
public sealed class KubectlPluginTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("--node", "node-b")]
    [InlineData("--node=node-b")]
    public async Task It_runs_the_command_beside_the_agent_of_the_named_node(params string[] node)
    {
        var run = await RunAsync("fabric-node-x7 node-b True\n", [.. node, "events", "--node", "node-c"]);

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Contains("--field-selector status.phase=Running,spec.nodeName=node-b", run.Asked, StringComparison.Ordinal);
        Assert.EndsWith("exec -n fabric-system fabric-node-x7 -c fabric-node -- fabric --mark-success events --node node-c\n", run.Asked, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--node node-b support-bundle", true)]
    [InlineData("--admin-socket /run/a.sock -o json check", true)]
    [InlineData("--verbose check", true)]
    [InlineData("--node check status", false)]
    [InlineData("-n check observe", false)]
    public void The_value_of_an_option_is_not_taken_for_the_command(string arguments, bool runsLocally) =>
        Assert.Equal(runsLocally, FabricCommand.UsesKubectl(arguments.Split(' ')));

    [Fact]
    public async Task Without_a_node_it_says_who_answers()
    {
        var run = await RunAsync("fabric-node-x7 node-b False\nfabric-node-a1 node-a True\n", "members");

        Assert.Equal("fabric: querying node node-a; choose another with kubectl fabric --node NAME\n", run.Stderr);
        Assert.EndsWith("fabric-node-a1 -c fabric-node -- fabric --mark-success members\n", run.Asked, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_first_lets_the_chosen_agent_read_the_archive()
    {
        var run = await RunAsync("x7 node-b False fabric-history\na1 node-a True fabric-history\n", "why", "-A");

        Assert.Matches("""patch configmap -n fabric-system fabric-history-readers .*\{"data":\{"node-a":"[^"]+"\}\}\n[\s\S]* why -A\n$""", run.Asked);
    }

    [Theory]
    [InlineData("", "why -A", false)]
    [InlineData("fabric-history", "status", false)]
    [InlineData("fabric-history", "ports --at=5m", true)]
    public async Task It_writes_a_grant_only_if_the_command_may_need_one(string audiences, string command, bool grants) =>
        Assert.Equal(grants, (await RunAsync($"x7 node-b True {audiences}\n", command.Split(' '))).Asked.Contains("patch", StringComparison.Ordinal));

    [Theory]
    [InlineData("why -A")]
    [InlineData("status --all-nodes")]
    [InlineData("network list")]
    public async Task It_names_no_node_if_each_would_answer_the_same(string command) =>
        Assert.Empty((await RunAsync("fabric-node-x7 node-b True\nfabric-node-a1 node-a True\n", command.Split(' '))).Stderr);

    [Theory]
    [InlineData("fabric-node-a1 node-a False")]
    [InlineData("hanging node-a True")]
    [InlineData("failing node-a True")]
    public async Task A_node_that_is_down_is_passed_over(string first)
    {
        var run = await RunAsync($"{first}\n{(first.EndsWith("False", StringComparison.Ordinal) ? "" : "failing node-aa True\n")}x7 node-b True\n", "members");

        Assert.StartsWith("fabric: querying node node-b", run.Stderr, StringComparison.Ordinal);
        Assert.Contains("x7 -c fabric-node -- fabric --mark-success members\n", run.Asked, StringComparison.Ordinal);
    }

    [Fact]
    public async Task If_no_node_answers_it_gives_kubectls_reasons()
    {
        var run = await RunAsync("failing node-a True\nfailing node-b True\n", "members");

        Assert.Equal(3, run.ExitCode);
        Assert.Contains("node-b: no route to host", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--context prod --kubeconfig=/k --node node-b ports")]
    [InlineData("--node node-b ports --context=prod --kubeconfig /k")]
    public async Task Options_for_the_connection_go_to_each_call_of_kubectl(string arguments)
    {
        var run = await RunAsync("x7 node-b True\n", arguments.Split(' '));

        Assert.Matches("^--context=prod --kubeconfig=/k auth can-i .*\n--context=prod --kubeconfig=/k get pods", run.Asked);
        Assert.EndsWith("\n--context=prod --kubeconfig=/k exec -n fabric-system x7 -c fabric-node -- fabric --mark-success ports\n", run.Asked, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-n shop --node node-b observe", "-n shop")]
    [InlineData("--node node-b --namespace=shop observe", "--namespace=shop")]
    public async Task The_namespace_may_come_before_the_command(string arguments, string option) =>
        Assert.EndsWith($"-- fabric --mark-success observe {option}\n", (await RunAsync("x7 node-b True\n", arguments.Split(' '))).Asked, StringComparison.Ordinal);

    [Theory]
    [InlineData("trace deploy/web svc/db", "trace deploy/web svc/db --default-namespace shop")]
    [InlineData("-A observe web", "observe web -A")]
    [InlineData("-n bank events --limit 20", "events --limit 20 -n bank")]
    public async Task Unqualified_names_are_in_kubectls_current_namespace(string arguments, string sent) =>
        Assert.EndsWith($"-- fabric --mark-success {sent}\n", (await RunAsync("x7 node-b True\n", arguments.Split(' '))).Asked, StringComparison.Ordinal);

    [Fact]
    public async Task A_negative_answer_has_its_exit_code_and_no_remark_of_kubectl()
    {
        var run = await RunAsync("negative node-b True\n", "status");

        Assert.Equal((1, "not ready\n"), (run.ExitCode, run.Stderr));
    }

    /// <param name="pod">How its stream breaks: kubectl reports that or not, during the command or already before.</param>
    [Theory]
    [InlineData("reset")]
    [InlineData("silent")]
    [InlineData("mute")]
    [InlineData("failing")]
    [InlineData("released-reset")]
    public async Task A_broken_stream_gives_no_verdict(string pod)
    {
        var run = await RunAsync($"{pod} node-b True\n", "status");

        Assert.Equal(3, run.ExitCode);
        Assert.Matches("(?m)^fabric: .*kubectl exec", run.Stderr);
    }

    [Fact]
    public async Task An_agent_of_the_last_release_gets_only_arguments_that_it_knows()
    {
        var run = await RunAsync("released node-b True\n", "status");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.EndsWith("-- fabric status\n", run.Asked, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--version --mark-success", 100, false)]
    [InlineData("--mark-success --version", 100, true)]
    [InlineData("--mark-success status", 3, false)]
    public async Task In_the_pod_only_success_is_marked(string arguments, int exitCode, bool hasOutput)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", arguments.Split(' '));

        Assert.Equal((exitCode, hasOutput), (run.ExitCode, run.Stdout.Length > 0));
    }

    [Theory]
    [InlineData("check")]
    [InlineData("convert metallb")]
    [InlineData("convert cilium")]
    public async Task Objects_that_kubectl_cuts_off_give_no_verdict(string command)
    {
        var run = await RunAsync("{\"items\": [", command.Split(' '));

        Assert.Equal(3, run.ExitCode);
        Assert.StartsWith("fabric: kubectl's output is incomplete", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_capture_whose_plan_is_cut_off_gives_no_verdict()
    {
        var run = await RunAsync("cut-plan node-b True\n", "capture", "shop/web");

        Assert.Equal((3, "fabric: kubectl exec into pod cut-plan failed\n"), (run.ExitCode, run.Stderr));
    }

    [Fact]
    public async Task Policies_to_test_are_read_on_this_machine()
    {
        var file = Path.Combine(_folder.FullName, "policy.yaml");
        await File.WriteAllTextAsync(file, "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db}\nspec: {}\n---\n{apiVersion: v1, kind: Secret}");

        var run = await RunAsync("fabric-node-a1 node-a True\n", "what-if", "-f", file, "--delete", "netpol/old", "-o=json");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.EndsWith("exec -n fabric-system -i fabric-node-a1 -c fabric-node -- fabric --mark-success what-if --input -n shop -o json\n", run.Asked, StringComparison.Ordinal);
        var input = JsonSerializer.Deserialize(await File.ReadAllTextAsync(Path.Combine(_folder.FullName, "input")), WhatIfJson.Default.WhatIfInput)!;
        Assert.Equal(["NetworkPolicy shop/db", "NetworkPolicy shop/old"], input.Change.Objects.Select(proposed => $"{proposed.Id}"));
    }

    [Fact]
    public async Task Without_an_agent_it_says_so()
    {
        var run = await RunAsync("", "--node", "node-z", "ports");

        Assert.Equal((3, "fabric: no agent runs on node node-z: kubectl get pods -n fabric-system -o wide\n"), (run.ExitCode, run.Stderr));
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("why", "-h")]
    public async Task Help_needs_no_cluster(params string[] arguments) => Assert.Equal((0, "", ""), await RunAsync("", arguments));

    private async Task<(int ExitCode, string Stderr, string Asked)> RunAsync(string pods, params string[] arguments)
    {
        var asked = Path.Combine(_folder.FullName, "asked");
        await File.WriteAllTextAsync(asked, "");
        var kubectl = Path.Combine(_folder.FullName, "kubectl");
        await File.WriteAllTextAsync(kubectl, $"#!/bin/sh\necho \"$@\" >>{asked}\n" + """
            succeed() { echo 'command terminated with exit code 100' >&2; exit 100; }
            while [ "${1#--}" != "$1" ]; do shift; done
            [ "$1" != config ] || exec echo shop
            [ "$1" != auth ] || exec echo yes
            [ "$4" != hanging ] || exec sleep 600
            [ "$4" != failing ] || { echo 'no route to host' >&2; exit 1; }
            [ "$4" != mute ] || exit 0
            [ "$5" != cut-plan ] || exec printf '{"planned": {'
            [ "${4%-reset} $9" != 'released --version' ] || exec echo 0.1.0
            [ "$9" != --version ] || succeed
            [ "$4" != negative ] || { printf 'not ready\ncommand terminated with exit code 1\n' >&2; exit 1; }
            [ "${4#released-}" != reset ] || { echo 'error: unexpected EOF' >&2; exit 1; }
            [ "$4" != silent ] && [ "$4" != released ] || exit 0

            """
            + $"[ \"$4\" != -i ] || cat >{_folder.FullName}/input\n[ \"$1\" = get ] || succeed\nprintf '{pods.Replace("\n", "\\n")}'\n");
        File.SetUnixFileMode(kubectl, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var plugin = Path.Combine(_folder.FullName, "kubectl-fabric");
        File.CreateSymbolicLink(plugin, CliBinary.FilePath);
        var start = new ProcessStartInfo(plugin, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["PATH"] = $"{_folder.FullName}:{start.Environment["PATH"]}";
        using var process = Process.Start(start)!;
        var stderr = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, stderr, await File.ReadAllTextAsync(asked));
    }
}
