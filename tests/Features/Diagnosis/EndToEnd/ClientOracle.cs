using System.Globalization;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Compares the answers of <c>fabric why</c> with a client's own results, while the client keeps calling.</summary>
/// <remarks>An answer that contradicts the client fails at once. Only one that is undecided is asked for again.</remarks>
/// <param name="askers">Limits the commands that run at a time, so that they don't starve the agents.</param>
internal sealed class ClientOracle(SteadyClient client, Scene scene, string[] question, SemaphoreSlim askers)
{
    /// <summary>How long the agents may take to notice what a client saw.</summary>
    private static readonly TimeSpan s_noticeTime = TimeSpan.FromSeconds(12);

    /// <summary>The records of a call may be dated this much after its end.</summary>
    private static readonly TimeSpan s_recordDelay = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(45);

    /// <summary>Null unless calls have failed without a fault, as on an overloaded machine. The question then leaves them out.</summary>
    private DateTimeOffset? _since;

    private JsonNode? _answer;

    private string Status => $"{_answer!["status"]}";

    private IEnumerable<JsonNode> Incidents => _answer!["incidents"]!.AsArray().OfType<JsonNode>();

    /// <summary>Waits until the client has had only successes for a while.</summary>
    public Task WorksAsync() => WorksAsync(s_recordDelay);

    public Task MustReportNothingAsync() => LabWait.UntilAsync(async () =>
    {
        await WorksAsync(s_noticeTime);
        await AskAsync();
        // A call that failed while the command ran is known only at its end.
        await NextCallsAsync(1);
        if (client.Calls.Any(call => call.Error is not null && !(call.End < _since)))
            return false;
        Assert.False(Incidents.Any() || Status is "fails" or "partly", "fabric why reports a failure, and the client saw none");
        return Status == "works";
    }, "fabric why says that it works", s_deadline);

    public async Task MustReportAsync(AcceptableCauses acceptable)
    {
        var began = DateTimeOffset.UtcNow;
        await DomainLab.UntilAsync(() => Task.FromResult(FailuresSince(began) is [var first, _, .., var last] && last.End - first.End > s_noticeTime),
            "the client keeps failing");
        await LabWait.UntilAsync(async () =>
        {
            await AskAsync();
            var end = DateTimeOffset.Parse($"{_answer!["until"]}", CultureInfo.InvariantCulture);
            Assert.False(Status == "works" && FailuresSince(end - s_recordDelay).Any(call => call.End < end), "fabric why says ✓ while the client fails");
            var wrong = Incidents.Select(incident => $"{incident["cause"]}").FirstOrDefault(cause => !acceptable.Allows(cause));
            Assert.True(wrong is null, $"fabric why blames a healthy part: {wrong}");
            var stated = Incidents.Select(incident => (string?)incident["explanation"]).OfType<string>().Except(acceptable.Explanations).FirstOrDefault();
            Assert.True(stated is null, $"fabric why states a wrong cause: {stated}");
            Assert.False(Incidents.Any(incident => incident["likelyCause"] is not null && incident["explanation"] is null), "fabric why guesses");
            if (Status is "fails" or "partly" && Incidents.Any(incident => incident["to"] is null && acceptable.Causes.Contains($"{incident["cause"]}")
                && (incident["explanation"] is not null || !acceptable.MustExplain)))
                return true;
            await NextCallsAsync(4);
            return false;
        }, $"fabric why reports {string.Join(" or ", acceptable.Causes)}", s_deadline);
    }

    /// <summary>What the client saw, and the last answer.</summary>
    public override string ToString() => string.Join("\n  ",
    [
        $"the client: {client}",
        $"$ fabric why {string.Join(' ', Arguments)}",
        .. _answer is null ? [] : Describe(_answer),
    ]);

    private string[] Arguments => [.. question, "-n", scene.Ns, .. _since is { } since ? ["--since", $"{since:yyyy-MM-ddTHH:mm:ssZ}"] : Array.Empty<string>()];

    private IEnumerable<string> Describe(JsonNode answer) =>
    [
        $"{Status} at {answer["until"]}: {answer["summary"]}",
        .. Incidents.Select(i => $"{i["cause"]} ({i["explanation"]}), {i["attempts"]} attempts, {i["from"]} to {i["to"] ?? "now"}: {i["reason"]}. "
            + string.Join(' ', i["evidence"]!.AsArray().Append(i["likelyCause"]))),
        .. answer["notes"]!.AsArray().Concat(answer["missing"]!.AsArray()).Select(note => $"! {note}"),
    ];

    private ClientCall[] FailuresSince(DateTimeOffset time) => [.. client.Calls.Where(call => call.Error is not null && call.End > time)];

    private Task WorksAsync(TimeSpan duration) => DomainLab.UntilAsync(() =>
    {
        var calls = client.Calls;
        _since = calls.LastOrDefault(call => call.Error is not null)?.End + s_recordDelay;
        return Task.FromResult(calls is [var first, .., var last] && last.End - (_since ?? first.End) > duration);
    }, "the client works");

    private Task NextCallsAsync(int count)
    {
        var wanted = client.Calls.Length + count;
        return DomainLab.UntilAsync(() => Task.FromResult(client.Calls.Length >= wanted), "the client calls again");
    }

    private async Task AskAsync()
    {
        await askers.WaitAsync();
        try
        {
            _answer = (await FabricTool.RunAsync(scene.Near, ["why", .. Arguments, "-o", "json"])).Json["diagnosis"]!;
        }
        finally
        {
            askers.Release();
        }
    }
}
