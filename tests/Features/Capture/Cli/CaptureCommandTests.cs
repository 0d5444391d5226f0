using Fabric.Capture;
using Fabric.CommandLine;
using Fabric.Diagnosis;
using Fabric.History;

namespace Fabric.Cli.Tests;

[Trait("Feature", "capture")]
public sealed class CaptureCommandTests
{
    [Theory]
    [InlineData("", "name what to capture")]
    [InlineData("svc/web svc/db", "SRC 'svc/web' is a Service")]
    [InlineData("web -A", "can't be looked up in all namespaces")]
    [InlineData("web db:80 --port 81", "leave out one of them")]
    [InlineData("web db:80 --proto icmp", "ICMP has no ports")]
    [InlineData("web localhost:80", "--interface lo")]
    [InlineData("web --port 0", "from 1 to 65535")]
    [InlineData("web --duration 25h", "--duration '25h' must be")]
    [InlineData("web --duration 0s", "--duration '0s' must be")]
    [InlineData("web --max-size 1KiB", "--max-size '1KiB' must be")]
    [InlineData("web --max-size 11GiB", "--max-size '11GiB' must be")]
    [InlineData("web --count 0", "must be at least 1")]
    [InlineData("web -i a/b", "--interface 'a/b'")]
    [InlineData("web --wireshark", "exclude each other")]
    [InlineData("web --node a --all-nodes", "exclude each other")]
    public async Task Wrong_arguments_are_refused_before_a_file_is_written(string arguments, string problem)
    {
        var file = Path.Combine(Path.GetTempPath(), $"fab-t-{Guid.NewGuid():N}.pcapng");
        var parsed = FabricCommand.BuildRoot().Parse($"capture {arguments} -w {file}");

        var refusal = await Assert.ThrowsAsync<CommandException>(() => FabricCommand.InvokeAsync(parsed));

        Assert.Equal(ExitCode.Usage, refusal.ExitCode);
        Assert.Contains(problem, refusal.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(file));
    }

    [Theory]
    [InlineData("capture web")]
    [InlineData("plan-capture")]
    public async Task A_team_may_not_capture(string arguments)
    {
        var team = new TeamScope("shop", DateTimeOffset.UnixEpoch, TimeSpan.FromDays(7));

        var refusal = await Assert.ThrowsAsync<CommandException>(() => TeamCommand.RunAsync(arguments.Split(' '), team));

        Assert.Contains("with rights in namespace shop only", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("deploy/web", "svc/db", "shop", Cause.NoAnswer, "deploy/web svc/db -n shop --underlay")]
    [InlineData("shop/web-0", "[fd00::1]:80", null, Cause.Reset, "shop/web-0 '[fd00::1]:80'")]
    [InlineData("web", "postgres://app:hunter2@db.example.org/shop?a&b", "shop", Cause.Closed, "web db.example.org:5432 -n shop")]
    [InlineData("web", "localhost:80", "shop", Cause.InsidePod, "web -n shop --interface=lo")]
    [InlineData(null, null, "shop", Cause.NoAnswer, "-n shop")]
    [InlineData(null, null, null, Cause.Stalled, "-A")]
    public void Why_suggests_a_capture_of_the_same_names_for_a_failure_without_a_cause(string? from, string? to, string? ns, Cause cause, string arguments)
    {
        var step = Suggest(DiagnosisStatus.Fails, cause, new WhyQuestion(from, to, ns, null, null));

        Assert.Equal($"kubectl fabric capture {arguments}", step?.Command);
        Assert.Empty(FabricCommand.BuildRoot().Parse($"capture {arguments.Replace('\'', '"')}").Errors);
    }

    [Fact]
    public void Why_suggests_a_capture_only_if_it_leaves_the_question_open()
    {
        var question = new WhyQuestion("web", "db", "shop", PacketProtocol.Udp, 53);

        Assert.Equal("kubectl fabric capture web db -n shop --proto udp --port 53", Suggest(DiagnosisStatus.Allowed, null, question)?.Command);
        Assert.Null(Suggest(DiagnosisStatus.Works, null, question));
        Assert.Null(Suggest(DiagnosisStatus.Fails, Cause.Policy, question));
        Assert.Null(Suggest(DiagnosisStatus.Works, Cause.NoAnswer, question, endedAt: DateTimeOffset.UnixEpoch));
        Assert.Null(Suggest(DiagnosisStatus.Allowed, null, question with { Target = null }));
    }

    private static Remedy? Suggest(DiagnosisStatus status, Cause? cause, WhyQuestion question, DateTimeOffset? endedAt = null)
    {
        Incident[] incidents = cause is { } known ? [new Incident(known, "", null, endedAt, 1, [], [], [], null)] : [];
        var result = new DiagnosisResult(status, "", default, default, [.. incidents], [], []);
        return NextStep.AddTo(result, question, new CaptureSuggestion()).NextStep;
    }
}
