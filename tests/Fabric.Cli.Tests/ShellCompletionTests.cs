using System.Diagnostics;

namespace Fabric.Cli.Tests;

/// <summary>The shells' completion files with the shells themselves, which scripts/install-dependencies.sh installs.</summary>
public sealed class ShellCompletionTests : IDisposable
{
    private static readonly string s_files = Path.Combine(AppContext.BaseDirectory, "completion");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Fish_offers_commands_options_and_values_with_what_help_says()
    {
        Assert.Equal("events\tShows this node's events\n", await FishAsync("fabric ev"));
        Assert.Equal("drain\tStops a node from taking new pods\n", await FishAsync("fabric node dr"));
        Assert.Equal("--node\tQuery this node, through the agent at the admin socket\n", await FishAsync("fabric ports --no"));
        Assert.Equal("tcp\n", await FishAsync("fabric trace a b --proto t"));
        Assert.Contains("actors\t", await FishAsync("fabric "), StringComparison.Ordinal);
        Assert.DoesNotContain("--", await FishAsync("fabric "), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Fish_completes_files_where_the_command_knows_nothing()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "node-a.db"), "");
        Assert.Equal("node-a.db\n", await FishAsync("fabric events --journal node-"));
    }

    [Theory]
    [InlineData("fabric mem", "members")]
    [InlineData("fabric node undr", "undrain")]
    [InlineData("fabric ports --verb", "--verbose")]
    [InlineData("fabric events --journal node-", "node-a.db")]
    public async Task Zsh_completes_what_is_clear(string line, string completed)
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "node-a.db"), "");
        Assert.Contains(completed, await ZshAsync(line, completed), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Zsh_lists_what_help_says() =>
        Assert.Matches("members +-- Lists the cluster's nodes and their states", await ZshAsync("fabric me", "Lists the tunnels"));

    [Fact]
    public async Task Kubectl_gets_the_same_from_its_plugin()
    {
        Assert.Equal("drain\tStops a node from taking new pods\n:4\n", await RunAsync("sh", Path.Combine(s_files, "kubectl_complete-fabric"), "node", "dr"));
        Assert.StartsWith("actors\t", await RunAsync("sh", Path.Combine(s_files, "kubectl_complete-fabric"), ""), StringComparison.Ordinal);
    }

    private Task<string> FishAsync(string line) =>
        RunAsync("fish", "--no-config", "-c", $"source {Path.Combine(s_files, "completion.fish")}; complete --do-complete '{line}'");

    /// <summary>What an interactive zsh writes after a line and the tabulator, up to <paramref name="awaited"/>.</summary>
    private async Task<string> ZshAsync(string line, string awaited)
    {
        File.Copy(Path.Combine(s_files, "completion.zsh"), Path.Combine(_folder.FullName, "_fabric"));
        return await RunAsync("zsh", "-f", "-c", $$"""
            zmodload zsh/zpty
            zpty shell zsh -f -i
            zpty -w shell 'PS1=; fpath=($PWD $fpath); autoload -Uz compinit; compinit -u -D; echo read""y'
            zpty -r shell output '*ready*'
            zpty -w -n shell $'{{line}}\t'
            zpty -r shell output '*{{awaited}}*'
            print -r -- $output
            zpty -d shell
            """);
    }

    private async Task<string> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo("timeout", ["60", program, .. arguments])
        {
            WorkingDirectory = _folder.FullName, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment["PATH"] = $"{Path.GetDirectoryName(CliBinary.FilePath)}:{start.Environment["PATH"]}";
        start.Environment["HOME"] = _folder.FullName;
        start.Environment["TERM"] = "dumb";
        using var process = Process.Start(start)!;
        var stderr = process.StandardError.ReadToEndAsync();
        var stdout = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} ended with {process.ExitCode}: {await stderr}{stdout}");
        return stdout;
    }
}
