namespace Fabric.Messages.Cni;

/// <summary>Which variables each command needs (CNI SPEC 1.1, section 2). The CNI binary and the agent share these checks.</summary>
public static class CniEnvironment
{
    /// <summary>The message for CNI error 4, which names every missing or invalid variable; null if the environment is valid for the command.</summary>
    /// <remarks>
    /// ADD and CHECK need CNI_CONTAINERID, CNI_NETNS and CNI_IFNAME. DEL needs CNI_CONTAINERID and CNI_IFNAME. GC needs CNI_PATH. STATUS and VERSION
    /// need none. Other variables are not validated.
    /// </remarks>
    public static string? Validate(string command, string containerId, string netNs, string ifName, string path)
    {
        switch (command)
        {
            case "ADD" or "CHECK":
                return Join(ValidateContainerId(containerId), netNs.Length == 0 ? "CNI_NETNS is missing" : null, ValidateIfName(ifName));
            case "DEL":
                return Join(ValidateContainerId(containerId), null, ValidateIfName(ifName));
            case "GC":
                return path.Length == 0 ? "CNI_PATH is missing" : null;
            case "STATUS" or "VERSION":
                return null;
            case "":
                return "CNI_COMMAND is missing";
            default:
                return "CNI_COMMAND '" + command + "' is not one of ADD, DEL, CHECK, GC, STATUS, VERSION";
        }
    }

    private static string? ValidateContainerId(string value) =>
        value.Length == 0 ? "CNI_CONTAINERID is missing" : Prefixed("CNI_CONTAINERID: ", ContainerId.Validate(value));

    private static string? ValidateIfName(string value) =>
        value.Length == 0 ? "CNI_IFNAME is missing" : Prefixed("CNI_IFNAME: ", InterfaceName.Validate(value));

    private static string? Prefixed(string prefix, string? fault) => fault is null ? null : prefix + fault;

    private static string? Join(string? first, string? second, string? third)
    {
        var all = first;
        foreach (var fault in (ReadOnlySpan<string?>)[second, third])
        {
            if (fault is not null)
                all = all is null ? fault : all + "; " + fault;
        }
        return all;
    }
}
