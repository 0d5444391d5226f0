using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>The values that Fabric reads from <c>CNI_ARGS</c>: <c>KEY=VALUE</c> pairs separated by semicolons, in any order.</summary>
/// <param name="Pod">The Kubernetes pod, if namespace and name are given.</param>
/// <param name="InfraContainerId"><c>K8S_POD_INFRA_CONTAINER_ID</c>, empty if not given.</param>
/// <param name="Mac"><c>MAC</c>.</param>
/// <param name="Ips"><c>IP</c>, the requested addresses, comma-separated as Multus writes them.</param>
/// <remarks>
/// Keys that Fabric doesn't know are ignored, with or without <c>IgnoreUnknown=1</c>: runtimes add keys with new releases, and refusing one would
/// take a node out of service for a key that does not concern Fabric.
/// </remarks>
public sealed record CniArgs(PodRef? Pod, string InfraContainerId, MacAddress? Mac, ImmutableArray<IpAddress> Ips)
{
    /// <summary>Parses the variable; <paramref name="fault"/> names it and the pair when the result is null.</summary>
    /// <param name="podOnly">For calls that need no more than the pod: <c>MAC</c>, <c>IP</c> and malformed pairs are ignored.</param>
    public static CniArgs? Parse(string text, out string fault, bool podOnly = false)
    {
        fault = "";
        string podNamespace = "", podName = "", podUid = "", infra = "";
        MacAddress? mac = null;
        var ips = ImmutableArray<IpAddress>.Empty;
        foreach (var pair in text.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var equals = pair.IndexOf('=');
            if (equals <= 0 && podOnly)
                continue;
            if (equals <= 0)
            {
                fault = $"CNI_ARGS holds '{pair}', which is not KEY=VALUE";
                return null;
            }
            var value = pair[(equals + 1)..];
            switch (pair[..equals])
            {
                case "K8S_POD_NAMESPACE":
                    podNamespace = value;
                    break;
                case "K8S_POD_NAME":
                    podName = value;
                    break;
                case "K8S_POD_UID":
                    podUid = value;
                    break;
                case "K8S_POD_INFRA_CONTAINER_ID":
                    infra = value;
                    break;
                case "MAC" or "IP" when podOnly:
                    break;
                case "MAC" when value.Length > 0:
                    if (!MacRule.TryParse(value, out var parsedMac))
                    {
                        fault = $"CNI_ARGS: MAC '{value}' must be {MacRule.Text}";
                        return null;
                    }
                    mac = parsedMac;
                    break;
                case "IP" when value.Length > 0:
                    ips = [];
                    foreach (var item in value.Split(','))
                    {
                        if (!TryParseAddress(item, out var parsedIp))
                        {
                            fault = $"CNI_ARGS: IP '{item}' must be an IP address, with or without a prefix length";
                            return null;
                        }
                        ips = ips.Add(parsedIp);
                    }
                    break;
            }
        }
        var pod = podNamespace.Length > 0 && podName.Length > 0 ? new PodRef(podNamespace, podName, podUid) : null;
        return new CniArgs(pod, infra, mac, ips);
    }

    /// <summary>Parses a requested address, with or without a prefix length. The length is dropped, because the pool determines it.</summary>
    internal static bool TryParseAddress(string text, out IpAddress address)
    {
        if (AddressPrefix.TryParse(text, null, out var prefix))
        {
            address = prefix.Address;
            return true;
        }
        return IpAddress.TryParse(text, null, out address);
    }
}
