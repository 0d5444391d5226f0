using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.Cli.Tests;

/// <summary>The agent's route that sends its journal to other nodes.</summary>
public sealed class JournalExportTests
{
    [Fact]
    public async Task A_copy_that_cannot_be_deleted_does_not_block_later_exports()
    {
        await using var admin = await RunningAdmin.StartAsync(tellsJournal: true);
        using var agent = new AgentClient(admin.SocketPath);
        var obstacle = Directory.CreateDirectory($"{admin.JournalPath}.sent{JournalBundle.Extension}");
        await Assert.ThrowsAsync<CommandException>(() => agent.GetBytesAsync(AdminPaths.Journal, CancellationToken.None));
        obstacle.Delete();

        Assert.NotEmpty(await agent.GetBytesAsync(AdminPaths.Journal, CancellationToken.None));
    }
}
