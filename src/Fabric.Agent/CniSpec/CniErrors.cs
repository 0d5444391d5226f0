using System.Globalization;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>Every error that the agent returns to a runtime. This is the single source for docs/reference/cni.md.</summary>
/// <remarks>A leading number in a summary is the CNI error code. Each message says what was wrong, with which value, and what to do about it.</remarks>
public static class CniErrors
{
    /// <summary>1: Fabric supports none of the configuration's versions.</summary>
    public static CniError IncompatibleVersion(string version, CorrelationId correlation)
    {
        var supported = string.Join(", ", CniProtocol.SupportedVersions.ToArray());
        return Create(
            CniErrorCode.IncompatibleVersion,
            $"cniVersion '{version}' is not supported; set one of {supported}",
            correlation);
    }

    /// <summary>2: a key whose value asks for something that Fabric does not do.</summary>
    public static CniError UnsupportedField(string key, string value, string remedy, CorrelationId correlation) =>
        Create(CniErrorCode.UnsupportedField, $"{key} = {value} is not supported: {remedy}", correlation);

    /// <summary>3: CHECK of an interface that is not attached.</summary>
    public static CniError UnknownContainer(AttachmentId attachment, NetworkName network, CorrelationId correlation) => Create(
        CniErrorCode.UnknownContainer,
        $"interface {attachment.IfName} of container {attachment.Container} is not attached to network {network}; "
            + "it needs no clean-up, ADD it again",
        correlation);

    /// <summary>4: a CNI_* variable is missing or invalid.</summary>
    /// <param name="fault">Names the variable.</param>
    public static CniError InvalidEnvironment(string fault, CorrelationId correlation) =>
        Create(CniErrorCode.InvalidEnvironment, "invalid environment: " + fault, correlation);

    /// <summary>4: CNI_NETNS is the node's own network namespace, in which no pod interface may be created.</summary>
    public static CniError HostNamespace(string path, CorrelationId correlation) => Create(
        CniErrorCode.InvalidEnvironment,
        $"CNI_NETNS '{path}' is the node's own network namespace; pods with hostNetwork must not be attached",
        correlation);

    /// <summary>5: reading, writing, the kernel or Open vSwitch failed.</summary>
    /// <param name="operation">The attempted operation, as a clause: <c>making veth fab0a1b2c3d4e5f</c>.</param>
    public static CniError InputOutput(string operation, string cause, CorrelationId correlation) =>
        Create(CniErrorCode.InputOutput, $"{operation} failed: {cause}", correlation);

    /// <summary>6: the input can't be decoded.</summary>
    public static CniError Undecodable(string subject, string cause, CorrelationId correlation) =>
        Create(CniErrorCode.Undecodable, $"{subject} can't be decoded: {cause}", correlation);

    /// <summary>7: a configuration key's value is wrong.</summary>
    /// <param name="value">The value as written in the configuration; null if the key is missing.</param>
    /// <param name="rule">The rule that the value must meet.</param>
    public static CniError InvalidConfiguration(string key, string? value, string rule, CorrelationId correlation) => Create(
        CniErrorCode.InvalidConfiguration,
        value is null ? $"{key} is missing: it must be {rule}" : $"{key} = {Truncate(value)} is invalid: it must be {rule}",
        correlation);

    /// <summary>11: a temporary condition.</summary>
    public static CniError TryAgainLater(string condition, CorrelationId correlation) =>
        Create(CniErrorCode.TryAgainLater, condition + "; try again later", correlation);

    /// <summary>50: the response to STATUS when ADD can't be served.</summary>
    public static CniError NotAvailable(string reason, CorrelationId correlation) =>
        Create(CniErrorCode.NotAvailable, "new pods can't be attached: " + reason, correlation);

    /// <summary>51: the response to STATUS when ADD can't be served and existing pods are affected too.</summary>
    public static CniError NotAvailableAndImpaired(string reason, CorrelationId correlation) => Create(
        CniErrorCode.NotAvailableAndImpaired,
        "new pods can't be attached, and existing pods may have lost connectivity: " + reason,
        correlation);

    /// <summary>100: the node's block (its part of the network's subnet) has no free address.</summary>
    /// <param name="cause">Names the block and how many of its addresses are held.</param>
    public static CniError PoolExhausted(NetworkName network, string cause, CorrelationId correlation) => Create(
        CniErrorCode.PoolExhausted,
        $"network {network} has no free address left on this node, {cause}; "
            + "delete pods, or create a PodIPPool with overflow: true",
        correlation);

    /// <summary>101: the bridge has no working port for the pod.</summary>
    public static CniError PortFailed(string port, string cause, CorrelationId correlation) =>
        Create(CniErrorCode.PortFailed, $"port {port} could not be created: {cause}", correlation);

    /// <summary>104: the pod already has an interface of that name.</summary>
    public static CniError InterfaceExists(InterfaceName name, string sandbox, CorrelationId correlation) => Create(
        CniErrorCode.InterfaceExists,
        $"interface {name} exists already in {sandbox} and is not this attachment's; choose another CNI_IFNAME or remove it",
        correlation);

    /// <summary>105: a repeated ADD that differs from the first.</summary>
    /// <param name="difference">For example <c>its configuration has changed</c>.</param>
    public static CniError AttachedDifferently(AttachmentId attachment, string difference, CorrelationId correlation) => Create(
        CniErrorCode.AttachedDifferently,
        $"{attachment} is already attached, and {difference}; DEL it, then ADD it again",
        correlation);

    /// <summary>106: CHECK found differences that a reconcile pass could not repair.</summary>
    public static CniError AttachmentDiffers(
        AttachmentId attachment, IReadOnlyList<string> differences, CorrelationId correlation) => Create(
        CniErrorCode.AttachmentDiffers,
        $"{attachment} differs from the result of its ADD: {string.Join("; ", differences)}; recreate the pod",
        correlation);

    /// <summary>107: a delegated plugin failed without returning a CNI error.</summary>
    public static CniError DelegateFailed(string plugin, string cause, CorrelationId correlation, string log = "") =>
        Create(CniErrorCode.DelegateFailed, $"IPAM plugin {plugin} failed: {cause}", correlation, Truncate(log));

    /// <summary>The delegated plugin's own error, with the same code and the plugin's name added.</summary>
    public static CniError FromDelegate(string plugin, int code, string message, string details, CorrelationId correlation) =>
        Create((CniErrorCode)code, $"IPAM plugin {plugin}: {message}", correlation, details);

    /// <summary>108: GC continued after failures, and these attachments remain.</summary>
    public static CniError GarbageRemains(NetworkName network, IReadOnlyList<string> failures, CorrelationId correlation) => Create(
        CniErrorCode.GarbageRemains,
        Text($"{failures.Count} attachments of network {network} could not be collected: {string.Join("; ", failures)}; ")
            + "the next GC tries again",
        correlation);

    /// <summary>109: a specific address was requested and is not available.</summary>
    public static CniError AddressUnavailable(IReadOnlyList<IpAddress> requested, NetworkName network, string reason, CorrelationId correlation) => Create(
        CniErrorCode.AddressUnavailable,
        $"{(requested is [var address] ? $"address {address}" : "a requested address")} of network {network} can't be assigned: {reason}",
        correlation);

    /// <summary>110: another pod uses the host port.</summary>
    public static CniError HostPortTaken(HostPort port, string owner, CorrelationId correlation) => Create(
        CniErrorCode.HostPortTaken, $"host port {port} is in use by {owner}; delete that pod, or choose another port", correlation);

    /// <summary>An error of one interface among several.</summary>
    /// <param name="location">Where the interface was requested: annotation, element and field.</param>
    public static CniError WithLocation(string location, CniError error) => error with { Message = $"{location}: {error.Message}" };

    /// <summary>999: a bug. A bug report needs the correlation id.</summary>
    public static CniError Unclassified(string cause, CorrelationId correlation) =>
        Create(CniErrorCode.Unclassified, $"unexpected failure of the fabric agent: {cause}; please report it", correlation);

    public static CniError Create(CniErrorCode code, string message, CorrelationId correlation, string details = "") =>
        new(code, message, details.Length == 0 ? $"correlation {correlation}" : $"correlation {correlation}; {details}");

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    /// <summary>Shortens a value for a log line.</summary>
    private static string Truncate(string value) => value.Length <= 400 ? value.Trim() : value[..400].Trim() + "…";
}

/// <summary>A CNI error as a value, as the runtime's log will show it. Created only by <see cref="CniErrors"/>.</summary>
/// <param name="Code">One of the codes of docs/reference/cni.md.</param>
/// <param name="Message">What failed, with which value, and what to do.</param>
/// <param name="Details">The correlation id, with which <c>fabric events</c> finds the related events, and further details.</param>
public sealed record CniError(CniErrorCode Code, string Message, string Details)
{
    /// <summary>The error object of CNI SPEC 1.1, section 5, in one line.</summary>
    public byte[] ToJson(string? cniVersion) => CniErrorJson.Write(cniVersion, Code, Message, Details);
}
