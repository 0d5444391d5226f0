using System.Net;
using System.Text;
using Fabric.Archive;
using Fabric.CommandLine;
using Fabric.HistoryServer;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Cli.Tests;

[Trait("Feature", "archive")]
public sealed class QuestionLimitTests
{
    private static readonly QueryLimits s_limits = new(TimeSpan.FromDays(7), MaxPerMinute: 5, MaxConcurrent: 8);

    [Fact]
    public async Task One_user_or_namespace_leaves_room_for_others()
    {
        using var quotas = new UserQuotas(s_limits);
        var end = new TaskCompletionSource();
        List<Task> running = [Ask("a", "shop"), Ask("a", "shop"), Ask("a", "shop")];
        await MustRefuseAsync("a", "shop", "3 queries at a time");
        running.Add(Ask("b", "shop"));
        await MustRefuseAsync("c", "shop", "about this namespace");
        running.AddRange(Enumerable.Range(0, 4).Select(number => Ask($"user{number}", $"team{number}")));
        await MustRefuseAsync("d", "last", "is busy");

        end.SetResult();
        await Task.WhenAll(running);
        await Ask("a", "shop");
        await MustRefuseAsync("a", "shop", "5 queries a minute");
        await Ask("d", "last");

        Task Ask(string user, string ns) => quotas.RunAsync(user, ns, () => end.Task, default);

        async Task MustRefuseAsync(string user, string ns, string reason) => Assert.Contains(reason,
            (await Assert.ThrowsAsync<ArchiveException>(() => quotas.RunAsync(user, ns, () => Task.CompletedTask, default))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_endless_answer_is_cut()
    {
        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => RunAsync("exec yes", _ => { }));
        Assert.Contains("exceeds 32 MiB", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_gets_its_input_and_scope_but_not_the_servers_environment()
    {
        var output = new StringBuilder();
        Assert.NotNull(Environment.GetEnvironmentVariable("HOME"));
        Assert.Equal(4, await RunAsync("cat; echo \"[$HOME]\" $FABRIC_TEAM; exit 4", text => output.Append(text)));
        Assert.StartsWith("input[] shop,", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_ends_with_its_request_and_leaves_no_files()
    {
        using var request = new CancellationTokenSource();
        var paths = "";
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => RunAsync("touch $TMPDIR/copy; echo /proc/$$ $TMPDIR; exec tail -f /dev/null", text =>
        {
            paths = text.Trim();
            request.Cancel();
        }, request.Token));
        Assert.Equal([false, false], paths.Split(' ').Select(Path.Exists));
    }

    private static async Task<int> RunAsync(string script, Action<string> read, CancellationToken cancellationToken = default)
    {
        var unused = new IPEndPoint(IPAddress.Loopback, 0);
        using var runner = new QueryRunner(
            new UserApiOptions(unused, unused, "/bin/sh", s_limits), TimeProvider.System, NullLogger<QueryRunner>.Instance);
        var scriptRequest = new CommandRequest(["-c", script], [.. "input"u8]);
        return await runner.RunAsync(scriptRequest, new TeamScope("shop", default, default), new NodeName("a"), (part, _) =>
        {
            read(Encoding.UTF8.GetString(part.Output ?? part.Error!));
            return Task.CompletedTask;
        }, cancellationToken);
    }
}
