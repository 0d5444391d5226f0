namespace Fabric.Ovs.OpenFlow;

/// <summary>Thrown when the switch refuses a request, or the connection to it fails.</summary>
public sealed class OpenFlowException : Exception
{
    internal OpenFlowException(OpenFlowFailure failure, string operation, string reason, Exception? inner = null)
        : base($"{operation}: {reason}", inner)
    {
        Failure = failure;
        Operation = operation;
    }

    internal OpenFlowException(ushort type, ushort code, string operation, BridgeChange? change)
        : base($"{operation}: {ErrorNames.Find(type, code)}")
    {
        Failure = OpenFlowFailure.Refused;
        Operation = operation;
        ErrorType = type;
        ErrorCode = code;
        ErrorName = ErrorNames.Find(type, code);
        Change = change;
    }

    /// <summary>The category of the failure.</summary>
    public OpenFlowFailure Failure { get; }

    /// <summary>The operation that failed, including the text of a refused flow.</summary>
    public string Operation { get; }

    /// <summary>Type of the switch's error message (OFPET_*), or 0.</summary>
    public ushort ErrorType { get; }

    /// <summary>Code of the switch's error message, or 0.</summary>
    public ushort ErrorCode { get; }

    /// <summary>Its name, such as OFPFMFC_TABLE_FULL, or empty.</summary>
    public string ErrorName { get; } = "";

    /// <summary>The change that was refused, when the error names one.</summary>
    public BridgeChange? Change { get; }

    /// <summary>The <see cref="Change"/>, if it is a flow_mod.</summary>
    public FlowMod? FlowMod => Change as FlowMod;

    /// <summary>
    /// Whether the same request may succeed later without a change. That holds for lost connections, deadlines, and refusals because of a full table
    /// or another bundle. A refused flow will be refused again.
    /// </summary>
    public bool IsTransient => Failure is OpenFlowFailure.Disconnected or OpenFlowFailure.Timeout
        || ErrorName is "OFPFMFC_TABLE_FULL" or "OFPBFC_TIMEOUT" or "OFPBFC_OUT_OF_BUNDLES"
            or "OFPBFC_BUNDLE_IN_PROGRESS" or "OFPBRC_MULTIPART_REQUEST_TIMEOUT" or "OFPBRC_MULTIPART_REPLY_TIMEOUT";

    internal static OpenFlowException Malformed(string details) => new(OpenFlowFailure.Protocol, "read", details);
}

/// <summary>The kinds of <see cref="OpenFlowException"/>.</summary>
public enum OpenFlowFailure
{
    /// <summary>The switch answered with an error message.</summary>
    Refused,

    /// <summary>The connection could not be made, or is gone; whether the request took effect is unknown.</summary>
    Disconnected,

    /// <summary>No answer before the deadline; whether the request took effect is unknown.</summary>
    Timeout,

    /// <summary>The switch sent something that is not OpenFlow 1.5.</summary>
    Protocol,
}
