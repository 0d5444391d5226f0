using System.Globalization;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>Releases the pod's IPAM lease when the agent can't answer a DEL. Only this program can run the plugin on the host.</summary>
internal static class IpamRelease
{
    private const int DeadlineMs = 60_000;

    public static string? PluginOf(PluginInvocation call) => TopLevelJson.String(TopLevelJson.Object(call.Stdin, "ipam"), "type");

    /// <summary>Returns false if the pod may still have a lease.</summary>
    /// <param name="outcome">For an error's details; empty if the call is not a DEL or has no IPAM plugin.</param>
    public static bool TryRelease(PluginInvocation call, out string outcome)
    {
        outcome = "";
        if (call.Command != "DEL" || PluginOf(call) is not { Length: > 0 } plugin)
            return true;
        var result = DelegatedPlugin.Run(new CniExecFrame(0, plugin, [], call.Stdin), call.Path, new Deadline(DeadlineMs));
        if (result.Outcome is CniExecOutcome.NotFound or CniExecOutcome.NotStarted)
        {
            outcome = "the pod's address was not released: " + Encoding.UTF8.GetString(result.Stderr.Span);
            return false;
        }
        // Runtimes read a plugin's log from stderr, so pass on what the delegated plugin wrote.
        _ = Descriptors.WriteAll(2, result.Stderr.Span);
        var isReleased = result.Outcome == CniExecOutcome.Exited && result.Status == 0;
        outcome = isReleased
            ? "IPAM plugin " + plugin + " has released the pod's address"
            : "the pod's address was not released: IPAM plugin " + plugin + " failed (" + result.Outcome + " "
                + result.Status.ToString(CultureInfo.InvariantCulture) + ") and said: " + Encoding.UTF8.GetString(result.Stdout.Span);
        return isReleased;
    }
}
