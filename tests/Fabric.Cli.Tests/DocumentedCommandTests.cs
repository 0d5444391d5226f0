using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

/// <summary>Whatever the documents tell a reader to type, the command takes.</summary>
public sealed class DocumentedCommandTests
{
    private static readonly string s_documents = Path.Combine(AppContext.BaseDirectory, "documents");

    [Fact]
    public async Task Each_command_and_kind_in_a_document_is_taken()
    {
        var commands = Directory.EnumerateFiles(s_documents, "*.md", SearchOption.AllDirectories)
            .SelectMany(file => DocumentedCommand.In(Path.GetRelativePath(s_documents, file), File.ReadAllText(file)))
            .DistinctBy(command => (string.Join('\0', command.Arguments), command.IsWhole)).ToArray();
        Assert.True(commands.Length > 60, $"only {commands.Length} commands were found in the documents");
        var refused = new List<string>();
        foreach (var command in commands)
        {
            if (!await IsTakenAsync(command))
                refused.Add($"{command.Place}: {command.Text}");
        }
        Assert.Empty(refused);
    }

    [Fact]
    public async Task A_command_that_is_not_there_is_found()
    {
        var refused = new List<string>();
        foreach (var command in DocumentedCommand.In("a.md", "`fabric evnts`, `fabric events --kind port-gone`, `fabric ports\\|ipz --at 02:55`, `fabric node …`\n"))
        {
            if (!await IsTakenAsync(command))
                refused.Add(command.Text);
        }
        Assert.Equal(["fabric evnts", "fabric events --kind port-gone", @"fabric ports\|ipz --at 02:55"], refused);
    }

    /// <summary>There is neither agent nor journal, so that a command that is taken does nothing.</summary>
    private static async Task<bool> IsTakenAsync(DocumentedCommand command)
    {
        // These would reach the cluster of whoever runs the tests.
        if (FabricCommand.UsesKubectl(command.Arguments))
            return FabricCommand.BuildRoot().Parse(Kubectl.FromArgs([.. command.Arguments]).Others).UnmatchedTokens.Count == 0;
        if (!command.IsWhole)
            return FabricCommand.BuildRoot().Parse(command.Arguments).UnmatchedTokens.Count == 0;
        return await FabricCommand.RunAsync([.. command.Arguments, "--admin-socket", "/nonexistent/admin.sock"]) != ExitCode.Usage;
    }
}
