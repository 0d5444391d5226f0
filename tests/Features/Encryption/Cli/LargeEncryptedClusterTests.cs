using Fabric.Agent.Endpoints;
using Fabric.Encryption;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

[Trait("Feature", "encryption")]
[Trait("Tier", "release")]
public sealed class LargeEncryptedClusterTests : LargeCluster
{
    [Fact]
    public async Task The_encryption_report_has_the_journals_of_all_nodes()
    {
        var run = await CliBinary.RunAsync(SocketPath, "encryption", "report", "--since", "2026-05-04 04:00", "--until", "2026-05-04 05:00");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.Contains($"{NodeCount} of {NodeCount} pairs refused plaintext all the time", run.Stdout, StringComparison.Ordinal);
        // These journals are so small that some requests would end before the limit is reached.
        Assert.InRange(ConnectionCount, 1, HttpSocket.MaxConnections / 2);
    }

    protected override (PersistenceId Stream, IEvent Event) SecondEvent(NodeName node) => (ClusterObserver.Id(EncryptionEvent.Stream(node)),
        new EncryptionChanged(EncryptionMode.Strict, [], [], []) { Source = EncryptionEvent.Stream(node), SequenceNr = 1 });
}
