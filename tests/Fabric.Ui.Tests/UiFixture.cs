using Fabric.Cli;
using Fabric.History.Tests;
using Fabric.Ui.Journals;
using Fabric.Ui.Map;
using Fabric.Ui.State;
using Fabric.Ui.Timeline;
using Fabric.Ui.Traffic;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests;

/// <summary>Sets up the web UI's services for the journal of <see cref="Story"/>, or for other journals.</summary>
internal sealed class UiFixture : IAsyncDisposable
{
    private readonly Story _story;

    private UiFixture(Story story, JournalSource source) => (_story, Source) = (story, source);

    public JournalSource Source { get; }

    public string Path => _story.Path;

    public static async Task<UiFixture> CreateAsync()
    {
        var story = await Story.TellAsync();
        return new UiFixture(story, await OpenAsync(story.Path));
    }

    public static Task<JournalSource> OpenAsync(params string[] journals) =>
        JournalSource.OpenAsync(new UiRequest("/nonexistent/admin.sock", journals, null, DateTimeOffset.MinValue, null), CancellationToken.None);

    /// <summary>Registers the same services as the server, for component tests.</summary>
    public static void Register(IServiceCollection services, JournalSource source) => services.AddSingleton(source)
        .AddSingleton<ClusterIndex>().AddSingleton<TimelineReader>().AddSingleton<ConnectionReader>().AddSingleton<MapReader>().AddScoped<ViewState>()
        .AddSingleton<DenialMarks>().AddSingleton<TrafficSource>();

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await _story.DisposeAsync();
    }
}
