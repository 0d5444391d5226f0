using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Simulation;

public sealed class AbandonedAddTests
{
    private static readonly AttachmentId Pod = AttachmentId.Parse("pod0/eth0");

    /// <summary>A repeated ADD that waits for this attempt gets the same rejection, so it must tell the runtime to try again.</summary>
    [Fact]
    public void An_attachment_whose_request_has_ended_fails_temporarily() =>
        Seeds.Run($"{nameof(AbandonedAddTests)}.{nameof(An_attachment_whose_request_has_ended_fails_temporarily)}", 10, run =>
        {
            var node = new TestNode(run);
            node.Attach(Pod);
            var core = node.Machine.Agent.Core!;
            var other = AttachmentId.Parse("pod1/eth0");
            var request = core.Fold.State.Ports[Pod].Request! with { Attachment = other, HostInterface = HostInterfaceName.Of(other) };

            // No CNI call supplies the namespace of this attachment.
            AskResult? result = null;
            _ = node.Machine.Agent.Process.Run(async () => result = await core.Host.AskAsync(
                Port.Id(other), new Port.Command.Attach(request), new AskContext(CorrelationId.None, PortRequests.Timeout)));
            node.Until(() => result is not null, "the attachment has failed");

            var rejection = Assert.IsType<AskResult.Rejected>(result).Reason;
            Assert.Equal(RejectionCode.Unavailable, rejection.Code);
            Assert.Contains("the CNI request ended", rejection.Message, StringComparison.Ordinal);
        });
}
