using System.Net.Sockets;
using System.Text;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Lab;
using Fabric.Linux.Unix;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.CniServer;

/// <summary>What a runtime may rely on once it has its answer.</summary>
[Trait("Feature", "cni")]
public sealed class CniListenerTests
{
    [SkippableTheory]
    [InlineData("""{"cniVersion":"1.0.0","name":"pods","type":"fabric-cni"}""", 0)]
    [InlineData("not JSON", 6)]
    public async Task Nothing_holds_the_pods_namespace_when_the_answer_is_sent(string configuration, int code)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var pod = LabNamespace.Create("pod");
        var link = $"net:[{LabCommand.Run("stat", "-L", "-c", "%i", pod.NetnsPath).Trim()}]";
        var folder = Directory.CreateTempSubdirectory("fab-t-cni");
        using var term = new CancellationTokenSource();
        using var socket = UnixListener.Listen(Path.Combine(folder.FullName, "cni.sock"));
        var observer = new Observer(link);
        var listener = new CniListener(
            socket, call => call(), (_, _, _, _) => Task.FromResult(CniReply.Done), () => new CorrelationId("cni-1"), TimeProvider.System, observer);
        var running = listener.RunAsync(term.Token);
        using var runtime = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await runtime.ConnectAsync(new UnixDomainSocketEndPoint(Path.Combine(folder.FullName, "cni.sock")));
        using (var descriptor = File.OpenHandle(pod.NetnsPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite))
        {
            var request = new CniRequestFrame(
                "DEL", "c0ffee", pod.NetnsPath, "eth0", "", "/opt/cni/bin", CniNetNs.Attached, Encoding.UTF8.GetBytes(configuration)).Encode();
            Assert.Equal(request.Length, UnixPeer.Send(runtime, request.Span, descriptor));
        }

        Assert.Equal((code, 0), await observer.Answer.WaitAsync(TimeSpan.FromSeconds(30)));

        await term.CancelAsync();
        await running;
        folder.Delete(recursive: true);
    }

    private sealed class Observer(string link) : ICniObserver
    {
        private readonly TaskCompletionSource<(int Code, int Held)> _answer = new();

        /// <summary>The answer's code, and how many descriptors of the namespace this process had when the answer had just been sent.</summary>
        public Task<(int Code, int Held)> Answer => _answer.Task;

        public void Answered(string command, AttachmentId? attachment, PodRef? pod, CorrelationId correlation, int code, string message, TimeSpan elapsed) =>
            _answer.TrySetResult((code, Directory.GetFiles("/proc/self/fd").Count(fd => new FileInfo(fd).LinkTarget == link)));

        public void PeerRefused(string reason) => _answer.TrySetException(new InvalidOperationException(reason));

        public void ConnectionFailed(string reason) => _answer.TrySetException(new InvalidOperationException(reason));

        public void Failed(CorrelationId correlation, Exception failure) => _answer.TrySetException(failure);
    }
}
