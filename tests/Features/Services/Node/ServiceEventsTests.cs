using System.Net;
using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.Contracts;
using Fabric.Messages;
using Fabric.Node.Tests.Services;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests;

/// <summary>The changes of Services are in a journal of their own, which the agent is asked for like the other one.</summary>
[Trait("Feature", "services")]
public sealed class ServiceEventsTests
{
    [Fact]
    public Task The_agent_tells_the_events_of_its_journal_of_Services() =>
        ServiceNode.WithJournalAsync(new MemoryJournal(), ServiceNode.Options, TimeProvider.System, AskForEventsAsync);

    private static async Task AskForEventsAsync(ServiceJournal journal)
    {
        Assert.Null(await journal.WriteAsync(ServiceState.Empty.With(ServiceScope.Pods, hasSynced: true), "--services is pods", default));
        await using var admin = await RunningAdmin.StartAsync(new MemoryJournal());
        await using var server = new AdminServer([new ServiceRoutes(admin.Reader, TimeProvider.System, null, () => journal.Events)], admin.Reader, admin);
        await server.StartAsync(admin.SocketPath + "2", CancellationToken.None);
        using var client = AdminClient.Connect(admin.SocketPath + "2");

        var told = await client.GetStringAsync($"{AdminPaths.Events}?kind=services");
        Assert.Equal("--services is pods", JsonSerializer.Deserialize(told, AdminJson.Default.EventEntry)!.Text);
    }

    [Fact]
    public async Task An_agent_that_serves_none_says_so()
    {
        await using var admin = await RunningAdmin.StartAsync(new MemoryJournal());
        using var client = AdminClient.Connect(admin.SocketPath);

        using var answer = await client.GetAsync($"{AdminPaths.Events}?kind=services");
        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Contains("no Kubernetes API", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }
}
