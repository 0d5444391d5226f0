using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Ui.Tests.Journals;

public sealed class JournalFilesTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private UiFixture _fixture = null!;

    private string Bundle => Path.Combine(_folder.FullName, $"night{JournalBundle.Extension}");

    public async Task InitializeAsync()
    {
        _fixture = await UiFixture.CreateAsync();
        await JournalBundle.ExportAsync(_fixture.Source.Nodes.Single().History, Bundle, null, null, null, CancellationToken.None);
    }

    public async Task DisposeAsync()
    {
        await _fixture.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_bundle_is_read_as_its_journal_would_be()
    {
        await using var source = await UiFixture.OpenAsync(Bundle);

        Assert.Equal(_fixture.Source.Nodes.Single().History.Extent.LastOrdering, source.Nodes.Single().History.Extent.LastOrdering);
        Assert.Equal(Path.GetFileName(Bundle), source.Description);
    }

    [Fact]
    public async Task A_support_bundle_is_read_as_its_nodes_journals_would_be()
    {
        var file = Path.Combine(_folder.FullName, "support.tar.gz");
        using (var support = new SupportBundle())
        {
            File.Copy(Bundle, Path.Combine(support.FolderOf("node-a"), SupportBundle.JournalFile));
            await File.WriteAllTextAsync(Path.Combine(support.FolderOf("node-without-journal"), "flows.txt"), "");
            await support.SaveAsync(file, CancellationToken.None);
        }

        await using var source = await UiFixture.OpenAsync(file);

        Assert.Equal(_fixture.Source.Nodes.Single().History.Extent.LastOrdering, source.Nodes.Single().History.Extent.LastOrdering);
    }

    [Fact]
    public async Task A_truncated_bundle_is_reported_by_name()
    {
        var part = Path.Combine(_folder.FullName, "part.gz");
        await File.WriteAllBytesAsync(part, (await File.ReadAllBytesAsync(Bundle))[..2000]);

        var refused = await Assert.ThrowsAsync<HistoryException>(() => UiFixture.OpenAsync(part));

        Assert.StartsWith($"{part} is ", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_journals_of_one_node_are_refused()
    {
        var refused = await Assert.ThrowsAsync<CommandException>(() => UiFixture.OpenAsync(Bundle, _fixture.Path));

        Assert.Contains("is a second journal of node-a", refused.Message, StringComparison.Ordinal);
    }
}
