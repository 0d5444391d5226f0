using System.Text;
using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.CniServer;

/// <summary>The agent carries out the DELs that the binary has stored, and never after a later ADD.</summary>
[Trait("Feature", "cni")]
public sealed class DeferredDelsTests : IDisposable
{
    private static readonly CorrelationId s_correlation = new("cni-1");

    private static readonly PortEvent.AttachmentRequested s_attached = new(AttachmentId.Parse("a/eth0"), new NetworkName("pods"), "digest",
        new SandboxRef("/run/netns/a", 4, 77), new InterfaceName("fab0"), default, 1450, null, Bridge.Id("br-fabric"), [], [], null, [], [], 0, "boot");

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t-del").FullName;
    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<string> _calls = [];
    private readonly List<string> _log = [];
    private readonly DeferredDels _dels;
    private Func<Task<CniResultFrame>> _answerDel = () => Task.FromResult(CniReply.Done);

    public DeferredDelsTests() => _dels = new DeferredDels(
        _folder, Handle, () => s_correlation, [], _time, new ListLogger<DeferredDels>(_log));

    public void Dispose()
    {
        _stopping.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public Task Every_add_waits_for_the_stored_dels_which_run_once_in_their_order() => OnLoopAsync(async () =>
    {
        Store("a", "first", secondsAgo: 3);
        Store("a", "third", secondsAgo: 1);
        Store("a", "second", secondsAgo: 2);
        var answer = new TaskCompletionSource<CniResultFrame>();
        _answerDel = () => answer.Task;
        Start();
        Task<int>[] adds = [AddAsync("b"), AddAsync("b")];
        Assert.Equal(["Del a first"], _calls);

        answer.SetResult(CniReply.Done);
        Assert.All(await Task.WhenAll(adds), code => Assert.Equal(0, code));
        Assert.Equal(["Del a first", "Del a second", "Del a third", "Add b fabric-cni", "Add b fabric-cni"], _calls);
        Assert.Empty(Directory.GetFiles(_folder));
    });

    [Fact]
    public Task Before_recovery_a_stored_del_is_pending_and_an_add_must_come_again() => OnLoopAsync(async () =>
    {
        Store("a");
        await _dels.LoadAsync(_stopping.Token);
        var secondary = s_attached with { Attachment = AttachmentId.Parse("a/net1") };
        Assert.True(_dels.IsPending(s_attached));
        Assert.True(_dels.IsPending(secondary with { OwnerInterface = s_attached.Attachment.IfName }));
        Assert.False(_dels.IsPending(secondary));
        Assert.Equal(11, await AddAsync("a"));
        Assert.Empty(_calls);
    });

    [Fact]
    public Task A_del_that_is_stored_after_the_start_comes_before_the_next_add_or_at_the_next_poll() => OnLoopAsync(async () =>
    {
        Start();
        Store("a");
        Assert.Equal(0, await AddAsync("a"));
        Store("b");
        _time.Advance(DeferredDels.PollInterval);
        await UntilNoDelIsStoredAsync();
        Assert.Equal(["Del a fabric-cni", "Add a fabric-cni", "Del b fabric-cni"], _calls);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_failing_del_is_kept_and_holds_up_only_its_own_container(bool throws) => OnLoopAsync(async () =>
    {
        Store("a");
        _answerDel = () => throws
            ? throw new InvalidOperationException("a bug")
            : Task.FromResult(CniReply.Failed(CniErrors.TryAgainLater("Open vSwitch is down", s_correlation), "1.0.0"));
        Start();
        Assert.Equal(0, await AddAsync("b"));
        Assert.Equal(11, await AddAsync("a"));
        Assert.Single(Directory.GetFiles(_folder));
        Assert.Single(_log);

        _answerDel = () => Task.FromResult(CniReply.Done);
        Assert.Equal(0, await AddAsync("a"));
        Assert.Equal(["Del a fabric-cni", "Add b fabric-cni", "Del a fabric-cni", "Del a fabric-cni", "Add a fabric-cni"], _calls);
    });

    [Fact]
    public Task Damaged_files_are_discarded_and_foreign_ones_ignored() => OnLoopAsync(async () =>
    {
        var valid = Store("a");
        for (var length = 0; length < valid.Length; length += 7)
            File.WriteAllBytes(Path.Combine(_folder, $"cut-{length}.del"), valid[..length]);
        File.WriteAllBytes(Path.Combine(_folder, "time.del"), [.. Enumerable.Repeat((byte)0x7f, 8), .. valid[8..]]);
        File.WriteAllBytes(Path.Combine(_folder, "add.del"), new DeferredDel(_time.GetUtcNow(), Frame("ADD", "b")).Encode());
        File.WriteAllBytes(Path.Combine(_folder, "json.del"), new DeferredDel(_time.GetUtcNow(), Frame("DEL", "b") with { Stdin = default }).Encode());
        File.WriteAllBytes(Path.Combine(_folder, "unfinished.del.x1Y2z3"), valid);
        File.CreateSymbolicLink(Path.Combine(_folder, "link.del"), "unfinished.del.x1Y2z3");
        LabCommand.Run("mkfifo", Path.Combine(_folder, "pipe.del"));
        Directory.CreateDirectory(Path.Combine(_folder, "folder.del"));
        Start();
        await UntilNoDelIsStoredAsync();
        Assert.Equal(["Del a fabric-cni"], _calls);
        Assert.Equal(["folder.del", "unfinished.del.x1Y2z3"], Directory.GetFileSystemEntries(_folder).Select(Path.GetFileName).Order());
    });

    private static CniRequestFrame Frame(string command, string container, string type = "fabric-cni") => new(
        command, container, "/run/netns/a", "eth0", "", "/opt/cni/bin", CniNetNs.Attached,
        Encoding.UTF8.GetBytes($$"""{"cniVersion":"1.0.0","name":"pods","type":"{{type}}"}"""));

    private async Task OnLoopAsync(Func<Task> test)
    {
        await using var loop = new EventLoop("test", _ => { });
        await loop.RunAsync(async () =>
        {
            await test();
            await _stopping.CancelAsync();
            return true;
        }).WaitAsync(TimeSpan.FromSeconds(60));
    }

    private void Start() => _ = _dels.RunAsync(_stopping.Token);

    private byte[] Store(string container, string type = "fabric-cni", int secondsAgo = 0)
    {
        var del = new DeferredDel(_time.GetUtcNow().AddSeconds(-secondsAgo), Frame("DEL", container, type));
        File.WriteAllBytes(Path.Combine(_folder, DeferredDel.FileNameOf(del.Request)), del.Encode());
        return del.Encode();
    }

    private Task UntilNoDelIsStoredAsync() =>
        LabWait.UntilAsync(() => Task.FromResult(DeferredDelFiles.List(_folder).Length == 0), "the stored DELs are deleted");

    private async Task<int> AddAsync(string container)
    {
        var request = Assert.IsType<CniParseResult.Parsed>(CniRequest.Parse(Frame("ADD", container), s_correlation)).Request;
        return CniErrorReader.Read(await _dels.HandleAsync(request, null, null, _stopping.Token)).Code;
    }

    private Task<CniResultFrame> Handle(CniRequest request, Sandbox? sandbox, ICniExecutor? executor, CancellationToken cancellationToken)
    {
        _calls.Add($"{request.Command} {request.Attachment!.Value.Container} {request.Configuration.Type}");
        return request.Command == CniCommand.Del ? _answerDel() : Task.FromResult(CniReply.Done);
    }
}
