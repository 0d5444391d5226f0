using Fabric.Agent.Endpoints;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Fabric.Capture.Agent;

/// <summary>The admin route of <c>fabric capture</c>. Only the node's own admin socket serves it.</summary>
internal sealed class CaptureRoute(ICapturingNode node, TimeProvider time, ILogger<CaptureSession> log) : IAdminRoutes
{
    private int _running;

    public IEnumerable<AdminRoute> Routes => [new(CaptureChannel.Path, CaptureAsync) { Method = HttpMethods.Post }];

    private async Task CaptureAsync(AdminRequest request)
    {
        var context = request.Context;
        var upgrade = context.Features.Get<IHttpUpgradeFeature>();
        if (upgrade?.IsUpgradableRequest != true || context.Request.Headers.Upgrade != CaptureChannel.Protocol)
            throw new AdminException(400, $"{CaptureChannel.Path} needs an upgrade to {CaptureChannel.Protocol}: use fabric capture of this agent's version");
        try
        {
            if (Interlocked.Increment(ref _running) > CaptureLimits.MaxCapturesPerNode)
                throw new AdminException(409, $"{CaptureLimits.MaxCapturesPerNode} captures are running already: fabric events --kind capture shows whose");
            context.Response.Headers.Upgrade = CaptureChannel.Protocol;
            await new CaptureSession(new CaptureChannel(await upgrade.UpgradeAsync()), node, time, log).RunAsync(request.Aborted);
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }
}
