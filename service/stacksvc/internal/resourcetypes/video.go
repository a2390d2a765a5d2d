package resourcetypes

func videoStream() kind {
	return kind{
		api: "kinesisvideo", properties: "Name DataRetentionInHours:int DeviceName MediaType KmsKeyId" + tagList, inert: "StreamStorageConfiguration",
		name: naming{path: "Name", maxLength: 256}, attributes: "Arn=StreamARN", status: "Status",
		tags: &tagging{list: "ListTagsForStream", add: "TagStream", remove: "UntagStream", removed: "TagKeyList", target: "StreamARN", source: "StreamARN"},
		read: func(s *step) object {
			return s.find("DescribeStream", object{"StreamName": s.name}).Object("StreamInfo")
		},
		create: func(s *step) { s.do("CreateStream", s.tagged(s.p.Omit("Name").With(object{"StreamName": s.name}))) },
		update: updateVideoStream,
		remove: func(s *step) { s.do("DeleteStream", s.found.Pick("StreamARN")) },
	}
}

func updateVideoStream(s *step) {
	if s.changed("KmsKeyId") { // a replacement would delete the recordings
		s.setNote(noteUntouched, hash(s.old))
		s.fail("the KmsKeyId of a video stream cannot change; give the stream another name to replace it")
	}
	change := func(operation string, input object) {
		s.change(operation, input.With(object{"StreamARN": s.found["StreamARN"], "CurrentVersion": s.found["Version"]}))
	}
	if s.changed("DeviceName MediaType") {
		change("UpdateStream", s.p.Pick("DeviceName MediaType"))
	}
	for _, name := range []string{"DeviceName", "MediaType"} {
		if s.changed(name) && !s.p.Has(name) && s.found.Has(name) { // failing would also fail the rollback of its addition
			s.call.Warn(name + " keeps its value, because the API cannot remove it.")
		}
	}
	switch hours := s.p.Int("DataRetentionInHours", 0) - s.found.Int("DataRetentionInHours", 0); {
	case !s.changed("DataRetentionInHours"):
	case hours > 0:
		change("UpdateDataRetention", object{"Operation": "INCREASE_DATA_RETENTION", "DataRetentionChangeInHours": hours})
	case hours < 0:
		change("UpdateDataRetention", object{"Operation": "DECREASE_DATA_RETENTION", "DataRetentionChangeInHours": -hours})
	}
}
