using Fabric.Actors;
using Fabric.Agent.Base;

namespace Fabric.Node.Tests;

public sealed class StateDirectoryTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    [Theory]
    [InlineData("", "a", true)]
    [InlineData("a", "a", true)]
    [InlineData("a", "b a", true)]
    [InlineData("a b", "b", true)]
    [InlineData("a", "b", false)]
    public void A_pod_CIDR_stays_confirmed_while_a_certificate_authority_remains(string before, string after, bool isConfirmed)
    {
        using var directory = StateDirectory.Open(_folder.FullName);
        directory.SaveKubernetesAuthorities([.. before.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        directory.MarkCidrsConfirmed("boot");
        directory.SaveKubernetesAuthorities([.. after.Split(' ')]);
        Assert.Equal(isConfirmed, directory.IsBootConfirmed("boot"));
    }

    [Fact]
    public async Task Only_the_owner_can_read_a_directory_and_a_journal_that_were_open_to_all()
    {
        var journal = Path.Combine(_folder.FullName, StateDirectory.JournalName);
        await SqliteNodeJournal.Open(journal).DisposeAsync();
        Assert.Equal(AtomicFile.Private, File.GetUnixFileMode(journal));
        File.SetUnixFileMode(journal, AtomicFile.Readable);
        File.SetUnixFileMode(_folder.FullName, AtomicFile.Executable);

        using var directory = StateDirectory.Open(_folder.FullName);
        await using var reopened = SqliteNodeJournal.Open(journal);

        Assert.Equal(PrivateFiles.OwnerOnly, File.GetUnixFileMode(_folder.FullName));
        Assert.All(Directory.GetFiles(_folder.FullName), file => Assert.Equal(AtomicFile.Private, File.GetUnixFileMode(file)));
    }

    [Fact]
    public void Files_that_a_power_failure_filled_with_zeros_count_as_missing()
    {
        foreach (var name in new[] { "node-uid", "cluster-store" })
            File.WriteAllBytes(Path.Combine(_folder.FullName, name), new byte[16]);

        using var directory = StateDirectory.Open(_folder.FullName);

        Assert.Matches("^[0-9a-f]{16}$", directory.Uid);
        Assert.Null(directory.LastClusterStore);
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
